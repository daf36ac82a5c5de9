// See planned_shards.h.
#include "coterie/tools/trial/plan/planned_shards.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/state/format/slot.h"
#include "coterie/tools/trial/plan/plan.h"
#include "coterie/tools/trial/plan/plan_generated.h"
#include "coterie/tools/trial/plan/scenario_syntax.h"

namespace coterie::trial {

namespace {

constexpr std::array<std::string_view, shard_client_kinds> shard_client_names = {
    "accounts",  "items",     "waiters",   "sleepers", "tokens",  "census",
    "flushes",   "deadlines", "catalog",   "order",    "room",    "feeds",
    "creations", "crossings", "chains",    "points",   "retries", "messages",
    "tenants",   "pipelines", "evictions", "caches",   "hotspot", "lists"};

struct ShardChangeSyntax {
  std::string_view name, takes;
  size_t numbers;
};
constexpr ShardChangeSyntax shard_change_syntax[] = {
    {"add", "COPIES", 1},      {"remove", "GROUP", 1},      {"move", "GROUP FIRST LAST", 3},
    {"move-used", "GROUP", 1}, {"rebalance", "BYTES", 1},   {"copies", "GROUP COPIES", 2},
    {"pin", "GROUP TAG", 2},   {"unpin", "TAG", 1},         {"replace-after", "SECONDS", 1},
    {"zone", "GROUP", 1},      {"add-prefix", "PREFIX", 1}, {"drop-prefix", "PREFIX", 1}};

void fit_faults_to_shards(Random& random, Plan& plan, bool may_drop_faults) {
  // Without faults no client may see an error, which only such a run can show.
  if (random.chance(0.1) && may_drop_faults) plan.faults.clear();
  // A client waits as soon as one of its groups does, so long faults leave little to check.
  const int64_t shorter = random.between(1, 6);
  for (PlannedFault& fault : plan.faults)
    fault.length = milliseconds((fault.length.ms() + shorter - 1) / shorter);
}

// Each run has a few kinds, so that clients of one kind meet.
void draw_shard_clients(Random& random, Plan& plan) {
  using workload::Kind;
  constexpr Kind with_history[] = {Kind::strings, Kind::queue,      Kind::once,   Kind::lock,
                                   Kind::watch,   Kind::transfer,   Kind::pubsub, Kind::streams,
                                   Kind::lua,     Kind::priorities, Kind::expiry, Kind::mixed};
  const bool pipelines = random.chance(0.4);
  PlannedClient pair;
  for (auto& [number, client] : plan.clients) {
    if (number % 2 == 0) {
      pair = {};
      if (number < 4) {
        pair.across = ShardClientKind::lists;
      } else if (number < 6) {
        pair.kind = with_history[random.below(std::size(with_history))];
      } else {
        pair.across = static_cast<ShardClientKind>(
            random.below(static_cast<size_t>(ShardClientKind::evictions)));
      }
    }
    client.kind = pair.kind;
    client.across = pair.across;
    client.shares.reset();
    const bool single = pair.kind == Kind::strings || pair.kind == Kind::lua;
    if (pipelines && single && !pair.across && number % 2 == 1) client.shares = number - 1;
  }
}

PlannedShardChange draw_shard_change(Random& random, const Plan& plan, uint32_t copies_least) {
  using Kind = PlannedShardChange::Kind;
  const auto some = [&](int64_t least, int64_t most) {
    return static_cast<uint32_t>(random.between(least, most));
  };
  const uint32_t group = some(0, 11), tag = some(0, shared_tags - 1);
  const uint32_t copies = some(std::min(copies_least, plan.nodes), std::min(5u, plan.nodes));
  const uint32_t slot = state::key_slot(shared_tag(tag)), what = some(0, 99);
  const bool by_ranges = has_generated_clients(plan);  // their keys have no tags and no history
  if (what < 45 && !by_ranges) return {{}, Kind::move, {group, slot, slot}};
  if (what < 70 && !by_ranges) return {{}, Kind::move_used, {group}};
  if (what < 78) {
    const uint32_t first = some(0, state::slots - 1);
    return {{}, Kind::move, {group, first, std::min(first + some(0, 4'000), state::slots - 1)}};
  }
  if (what < 82) return {{}, Kind::add, {copies}};
  if (what < 86) return {{}, Kind::remove, {group}};
  if (what < 90) return {{}, Kind::rebalance, {random.chance(0.5) ? 0 : some(50'000, 500'000)}};
  if (what < 94) return {{}, Kind::copies, {group, copies}};
  if (what < 95 && !plan.zones) return {{}, Kind::zone, {group}};
  if (what < 98) return {{}, Kind::pin, {group, tag}};
  if (what < 99) return {{}, Kind::unpin, {tag}};
  return {{}, Kind::replace_after, {1}};
}

// In half of the runs, every third change concerns one of two prefix rules. The first change only shards.
void draw_prefix_rules(Plan& plan) {
  using Kind = PlannedShardChange::Kind;
  Random random(mix_seed(plan.seed, 90));
  if (random.chance(0.5)) return;
  const uint32_t first_prefix = has_generated_clients(plan) ? 2 : 0;
  bool is_wanted[2] = {};
  for (size_t i = 1; i < plan.shard_changes.size(); ++i) {
    if (random.below(3) != 0) continue;
    const auto which = static_cast<uint32_t>(random.below(2));
    is_wanted[which] = !is_wanted[which];
    plan.shard_changes[i].kind = is_wanted[which] ? Kind::add_prefix : Kind::drop_prefix;
    plan.shard_changes[i].numbers = {first_prefix + which};
  }
}

}  // namespace

std::string_view shard_client_name(ShardClientKind kind) {
  return shard_client_names[static_cast<size_t>(kind)];
}

std::optional<ShardClientKind> shard_client_of(std::string_view name) {
  const auto found = std::ranges::find(shard_client_names, name);
  if (found == shard_client_names.end()) return {};
  return static_cast<ShardClientKind>(found - shard_client_names.begin());
}

std::string all_shard_clients() { return fmt::format("{}", fmt::join(shard_client_names, ", ")); }

std::string shared_tag(uint64_t number) { return fmt::format("t{}", number % shared_tags); }

std::string used_prefix(uint64_t number) {
  // Lists and locks; then the strings, sets, streams and hashes of generated commands.
  const std::string prefixes[] = {shared_tag(tag_without_braces), "l", "s", "h"};
  return prefixes[number % std::size(prefixes)];
}

std::string describe(const PlannedShardChange& change) {
  const ShardChangeSyntax& syntax = shard_change_syntax[static_cast<size_t>(change.kind)];
  std::string text = fmt::format("at {} shard {}", write_ms(change.at), syntax.name);
  for (size_t i = 0; i < syntax.numbers; ++i) text += fmt::format(" {}", change.numbers[i]);
  return text;
}

Result<PlannedShardChange> parse_shard_change(std::string_view line) {
  const auto bad = [&](std::string_view why) {
    return fail(Fault::invalid, fmt::format("`{}`: {}", line, why));
  };
  const std::vector<std::string_view> words = words_of(line);
  PlannedShardChange change;
  if (words.size() < 4 || words[0] != "at" || !parse_ms(words[1], change.at) || words[2] != "shard")
    return bad("expected `at <n>ms shard CHANGE NUMBER...`");
  const auto* syntax = std::ranges::find(shard_change_syntax, words[3], &ShardChangeSyntax::name);
  if (syntax == std::end(shard_change_syntax)) {
    std::string names;
    for (const ShardChangeSyntax& one : shard_change_syntax)
      names += fmt::format("{}{}", names.empty() ? "" : ", ", one.name);
    return bad("there is no such change; there are: " + names);
  }
  change.kind = static_cast<PlannedShardChange::Kind>(syntax - std::begin(shard_change_syntax));
  bool read = words.size() == 4 + syntax->numbers;
  for (size_t i = 0; read && i < syntax->numbers; ++i)
    read = parse_number(words[4 + i], change.numbers[i]);
  if (!read) return bad(fmt::format("it takes {}, as whole numbers", syntax->takes));
  return change;
}

void draw_shards(Plan& plan, const PlanOptions& options) {
  Random random(mix_seed(plan.seed, 85));
  plan.shards = options.shards;
  plan.early = false;
  plan.shard_first = options.shard_first;
  // The workload `feeds` has a stream that mirrors would take for data.
  if (!has_generated_clients(plan)) plan.feeds = 0;
  plan.freeze = random.chance(0.1);
  plan.frozen_ms = 0;
  plan.faulty_minority = true;
  if (plan.freeze) plan.knobs.request_timeout_ms = 1'000;  // that check waits for two timeouts
  if (random.chance(0.3) && options.hostile)               // slots then move in many pieces
    plan.knobs.entry_bytes = static_cast<uint64_t>(random.between(256, 4'096));
  // Their checks are about one group.
  plan.knobs.long_work_ms = plan.knobs.catch_up_log_kib = plan.knobs.slow_apply_ms = 0;
  fit_faults_to_shards(random, plan, options.only.empty());
  // Generated commands would destroy the keys of the workloads.
  const bool generated = has_generated_clients(plan) && !options.workload;
  if (!generated) draw_shard_clients(random, plan);
  const bool may_evict =
      !generated && !options.everything && !plan.zones && plan.recipes + plan.eventual == 0;
  std::optional<ShardClientKind> only = options.workload;
  if (random.chance(0.03) && !only && may_evict) only = ShardClientKind::evictions;
  for (auto& [number, client] : plan.clients) {
    if (only) {
      client.across = only;
      client.kind = {};
      client.shares.reset();
    }
  }
  const uint32_t copies_least = std::ranges::any_of(plan.faults, destroys_data) ? 3 : 1;
  const double every_ms = static_cast<double>(random.between(30, 150));
  for (Duration at = milliseconds(random.between(20, 300)); at < plan.duration;
       at = at + milliseconds(static_cast<int64_t>(random.exponential(every_ms)))) {
    plan.shard_changes.push_back(draw_shard_change(random, plan, copies_least));
    plan.shard_changes.back().at = at;
  }
  draw_prefix_rules(plan);
  Random delays(mix_seed(plan.seed, 91));
  if ((delays.chance(0.5) && options.everything && options.hostile) || options.local_delays)
    plan.knobs.local_delay_us = static_cast<uint64_t>(delays.between(100, 2'000));
}

}  // namespace coterie::trial
