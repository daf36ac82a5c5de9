// See replay_clients.h.
#include "coterie/tools/trial/clients/replay_clients.h"

#include <algorithm>
#include <cstdlib>

#include <fmt/format.h>

#include "coterie/server/state/requests/fingerprint_table.h"
#include "coterie/tools/trial/checks/memory_rules.h"
#include "coterie/tools/trial/plan/plan_features.h"

namespace coterie::trial {

namespace {

constexpr uint32_t first_replay_client = 410;
constexpr const char* replaying_name = "replayer";
constexpr const char* replay_counter = "replayed";
constexpr int64_t replies_promised = 128;  // for each name
// Under a memory limit of up to 16 MiB, ONCE keeps about 2,050 names of the greatest length.
constexpr int64_t names_wanted = 2'600;

// Resources in one bucket of the table: more than the bucket and their family keep one by one.
const std::vector<std::string>& colliding_resources() {
  static const std::vector<std::string> all = [] {
    using Table = state::FingerprintTable;
    std::vector<std::string> found;
    std::string name = "crowded-000000000";
    while (found.size() < 56) {
      for (auto digit = name.rbegin(); ++*digit > '9'; ++digit) *digit = '0';
      if (Table::bucket_of(Table::fingerprint_of(name)) == 0) found.push_back(name);
    }
    return found;
  }();
  return all;
}

bool moves_memory_limit(const Plan& plan) { return planned_ceiling(plan, NodeId(1)) != 0; }

// For lack of room, or because a clock makes an hour pass.
bool may_forget_replies_early(const Plan& plan) {
  return plan.many_names || moves_memory_limit(plan) || evicts_keys(plan) ||
         std::ranges::any_of(plan.faults, [](const PlannedFault& fault) {
           return fault.kind == FaultKind::step && std::abs(fault.amount) > 60'000;
         });
}

}  // namespace

ReplayClients::ReplayClients(sim::Simulation& simulation, const Plan& plan, Oracle& oracle)
    : TimedClients(simulation, plan, oracle, 4'003) {}

void ReplayClients::start() {
  end_ = simulation_.now() + plan_.duration;
  const auto add = [&](Draw draw) {
    const auto number = first_replay_client + static_cast<uint32_t>(connections_.size());
    keep_sending(
        connections_.emplace_back(simulation_, number, simulation_.nodes(), random_.next()), draw);
  };
  if (plan_.replays) {
    add(&ReplayClients::draw_numbers);
    add(&ReplayClients::draw_tokens);
  }
  if (plan_.many_names) add(&ReplayClients::draw_names);
}

void ReplayClients::keep_sending(SimClient& connection, Draw draw) {
  if (simulation_.now() >= end_) return;
  simulation_.after(milliseconds(random_.between(10, 90)),
                    [this, &connection, draw] { keep_sending(connection, draw); });
  if (connection.busy()) return;
  if (random_.chance(0.1)) go_to_any_node(connection);
  for (const Words& words : (this->*draw)()) {
    connection.command({{}, {}, words, milliseconds(300)},
                       [this, words](const workload::Answer& answer) {
                         if (answer.value) heard(words, *answer.value);
                       });
  }
}

// Now and then it skips a number, which a replay may then use out of order.
std::vector<ReplayClients::Words> ReplayClients::draw_numbers() {
  std::vector<Words> pipeline;
  const auto add = [&](int64_t number) {
    if (number >= 0)
      pipeline.push_back({"ONCE", replaying_name, std::to_string(number), "INCR", replay_counter});
  };
  add(number_);
  for (int64_t left = random_.between(1, number_ < replies_promised ? 32 : 6); left > 0; --left)
    add(number_ += random_.chance(0.005) ? 2 : 1);
  add(number_ - replies_promised + random_.between(-2, 2));
  add(number_ - random_.between(0, int64_t{1} << random_.below(10)));
  return pipeline;
}

std::vector<ReplayClients::Words> ReplayClients::draw_tokens() {
  std::vector<Words> pipeline;
  if (tokens_.empty() || random_.chance(0.1))
    pipeline.push_back({"CONFIG", "SET", "fence-memory", "4mb"});
  for (int64_t left = random_.between(1, 10); left > 0; --left) {
    const std::string& resource =
        colliding_resources()[random_.below(colliding_resources().size())];
    int64_t& newest = tokens_[resource];
    const bool is_old = newest > 0 && random_.chance(0.5);
    if (!is_old) newest = ++token_;
    const int64_t token = newest - (is_old ? random_.between(0, 1) : 0);
    pipeline.push_back({"FENCE", resource, std::to_string(token), "INCR", replay_counter});
  }
  return pipeline;
}

std::vector<ReplayClients::Words> ReplayClients::draw_names() {
  std::vector<Words> pipeline;
  const auto add = [&](int64_t name, int64_t number) {
    pipeline.push_back(
        {"ONCE", fmt::format("{:n>256}", name), std::to_string(number), "DEL", "nothing"});
  };
  if (!moves_memory_limit(plan_)) pipeline.push_back({"CONFIG", "SET", "maxmemory", "16mb"});
  const bool is_full = names_taken_ >= names_wanted;
  for (int left = is_full ? 2 : 120; left > 0; --left) add(++names_, 1);
  for (int left = is_full ? 4 : 0; left > 0; --left) {
    const int64_t name = random_.between(1, names_);
    if (random_.chance(0.5)) add(name, 2);  // brings a retired name back
    add(name, 1);
  }
  return pipeline;
}

void ReplayClients::heard(const Words& request, const resp::Value& reply) {
  if (request[0] != "ONCE") return;
  if (request[1] != replaying_name) {
    names_taken_ += reply.is_error() ? 0 : 1;
  } else if (reply.text.starts_with("ONCEEXPIRED") && !may_forget_replies_early(plan_) &&
             std::atoll(request[2].c_str()) > number_ - replies_promised) {
    oracle_.fail(fmt::format("ONCE has forgotten number {} of a client whose highest is {}",
                             request[2], number_));
  }
}

}  // namespace coterie::trial
