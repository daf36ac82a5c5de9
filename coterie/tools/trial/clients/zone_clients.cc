// See zone_clients.h. check_maintenance() is in zone_maintenance.cc.
#include "coterie/tools/trial/clients/zone_clients.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/server/state/text/numbers.h"
#include "coterie/tools/trial/plan/plan_generated.h"

namespace coterie::trial {

namespace {
constexpr uint32_t first_zone_client = 870;
constexpr uint64_t planned_zones = 3;
constexpr Duration between_operations = milliseconds(700), between_counts = milliseconds(20);
constexpr const char* zone_counter = "sites:counter";

// A suspended machine notices that by its wall clock alone, which a step can hide.
Duration hidden_suspension(const Plan& plan) {
  Duration suspended;
  bool steps = false;
  for (const PlannedFault& fault : plan.faults) {
    if (fault.kind == FaultKind::suspend) suspended = suspended + fault.length;
    steps |= fault.kind == FaultKind::step;
  }
  return steps ? suspended : Duration();
}
}  // namespace

std::string planned_zone(const Plan& plan, NodeId node) {
  return plan.zones ? fmt::format("zone-{}", (node.value - 1) % planned_zones + 1) : "";
}

ZoneClients::ZoneClients(sim::Simulation& simulation, const Plan& plan)
    : ActingClients(simulation, plan, first_zone_client, 87), unnoticed_(hidden_suspension(plan)) {}

void ZoneClients::start() {
  if (!plan_.zones) return;
  after_pause(add_actor(), between_operations, &ZoneClients::operate);
  if (has_generated_clients(plan_)) return;  // they may delete the counter
  for (uint32_t i = 0; i < plan_.nodes; ++i) read_with_bound(add_actor());
  token_readers_.resize(plan_.nodes);
  for (Actor*& reader : token_readers_) reader = &add_actor();
  write(add_actor());
}

void ZoneClients::ask(Actor& actor, Words words, bool same_connection,
                      std::function<void(const Response&)> then) {
  const workload::Step step{{}, {}, std::move(words), seconds(2), same_connection};
  actor.connection.command(
      step, [then = std::move(then)](const workload::Answer& answer) { then(answer.value); });
}

void ZoneClients::operate(Actor& actor) {
  const NodeId node(1 + actor.random.below(plan_.nodes));
  const std::string zone = planned_zone(plan_, node);
  const std::string target = node.value % 2 == 0 ? zone : std::to_string(node.value);
  const Words choices[] = {{"COTERIE", "DRAIN", target, "GRACE", "1"},
                           {"COTERIE", "UNDRAIN", target},
                           {"CONFIG", "SET", "prefer-zone", zone}};
  ask(actor, choices[actor.random.below(std::size(choices))], false,
      [&](const Response&) { after_pause(actor, between_operations, &ZoneClients::operate); });
}

void ZoneClients::write(Actor& actor) {
  const auto go_on = [this, &actor] { after_pause(actor, between_counts, &ZoneClients::write); };
  ask(actor, {"INCR", zone_counter}, false, [this, &actor, go_on](const Response& counted) {
    if (!counted || counted->is_error()) return go_on();
    const int64_t value = counted->integer;
    acknowledged_.push_back({simulation_.now(), value});
    ask(actor, {"COTERIE", "READTOKEN"}, true, [this, go_on, value](const Response& token) {
      go_on();
      if (!token || token->is_error()) return;
      for (Actor* reader : token_readers_) {
        if (reader->connection.busy()) continue;
        read_after(
            *reader, {"COTERIE", "READONLY", "AFTER", token->text}, [value] { return value; },
            [] {});
      }
    });
  });
}

void ZoneClients::read_with_bound(Actor& actor) {
  constexpr int64_t bounds_ms[] = {0, 10, 50, 200, 1'000};
  const int64_t ms = bounds_ms[actor.random.below(std::size(bounds_ms))];
  const char* timeout_ms = actor.random.chance(0.5) ? "0" : "300";
  read_after(
      actor, {"COTERIE", "READONLY", "MAXSTALE", std::to_string(ms), "TIMEOUT", timeout_ms},
      [this, ms] { return acknowledged_before(simulation_.now() - milliseconds(ms) - unnoticed_); },
      [this, &actor] { after_pause(actor, between_counts, &ZoneClients::read_with_bound); });
}

void ZoneClients::read_after(Actor& actor, Words choice, std::function<int64_t()> least,
                             std::function<void()> then) {
  const std::string chosen = fmt::format("{}", fmt::join(choice, " "));
  const auto check = [this, &actor, chosen](const Response& reply, int64_t at_least) {
    if (!reply || broken_ || (reply->is_error() && !reply->text.starts_with("BADTOKEN"))) return;
    ++reads_checked_;
    const int64_t value = state::parse_integer(reply->text).value_or(0);
    if (!reply->is_error() && value >= at_least) return;
    broken_ = fmt::format("after {}, node {} gives {} for a counter that had reached {}", chosen,
                          actor.connection.asked(),
                          reply->is_error() ? reply->text : std::to_string(value), at_least);
  };
  ask(actor, std::move(choice), false,
      [this, &actor, check, least = std::move(least), then = std::move(then)](const Response& set) {
        if (!set) return then();
        ask(actor, {"GET", zone_counter}, true,
            [check, then, at_least = least()](const Response& reply) {
              check(reply, at_least);
              then();
            });
      });
}

int64_t ZoneClients::acknowledged_before(Instant time) const {
  const auto later = std::ranges::lower_bound(acknowledged_, time, {}, &Acknowledged::at);
  return later == acknowledged_.begin() ? 0 : std::prev(later)->value;
}

}  // namespace coterie::trial
