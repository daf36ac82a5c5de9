// The focuses (plan_focus.h) whose runs always have shards.
#include <algorithm>

#include "coterie/tools/trial/plan/focus_draft.h"
#include "coterie/tools/trial/plan/plan_generated.h"
#include "coterie/tools/trial/plan/plan_progress.h"

namespace coterie::trial {

namespace {

// The run ends with a group that is down (shards/lost_majority.h). On so few nodes, that needs one with a single copy.
void sometimes_lose_a_majority(Plan& plan) {
  if (plan.witness || Random(mix_seed(plan.seed, 4'951)).chance(0.6)) return;
  const PlannedShardChange one_copy{{}, PlannedShardChange::Kind::copies, {0, 1}};
  if (!std::ranges::contains(plan.shard_changes, one_copy))
    plan.shard_changes.insert(plan.shard_changes.begin(), one_copy);
  plan.freeze = true;
  if (plan.knobs.request_timeout_ms == 0) plan.knobs.request_timeout_ms = 1'000;
}

}  // namespace

void focus_on_transactions(Draft& draft) {
  using enum ShardClientKind;
  draft.options.clients = 6;
  draft.draw_sharded({FaultKind::clog, FaultKind::lossy});
  draft.use_workloads({accounts, accounts, lists, lists, items, pipelines, retries, crossings,
                       chains, flushes, creations, order});
  draft.thin_out_moves();
  // With one copy, a group can be out of reach while the others finish a transaction.
  std::vector<PlannedShardChange>& changes = draft.plan.shard_changes;
  if (draft.random.chance(0.5))
    changes.insert(changes.begin(), {{}, PlannedShardChange::Kind::copies, {0, 1}});
  sometimes_lose_a_majority(draft.plan);
}

// Clients that hardly pause want the same keys. Either nothing breaks, or links do, so that others have to
// resolve the transactions in the queues.
void focus_on_contention(Draft& draft) {
  using enum FaultKind;
  using enum ShardClientKind;
  draft.options.clients = 8;
  draft.draw_sharded({fragile, one_way, pause});
  draft.use_workloads({hotspot, accounts, waiters});
  Plan& plan = draft.plan;
  for (uint32_t number = 0; number < 4; ++number) plan.clients[number].across = hotspot;
  plan.clients[4].across = plan.clients[5].across = waiters;
  plan.pause_us = draft.some(3'000, 8'000);
  plan.shard_changes.clear();
  if (draft.random.chance(0.4)) make_distant(plan);
  if (draft.random.chance(0.3)) {
    plan.duration = seconds(1);
    return draft.make_calm();
  }
  // It outlasts the second after which others resolve its transactions.
  const uint64_t frozen = draft.some(1, plan.nodes);
  draft.add(pause, frozen, draft.random.between(200, 500), 1'500);
}

// The chores make a few slots busy, so that a rebalance has loads to weigh.
void focus_on_placement(Draft& draft) {
  using enum PlannedShardChange::Kind;
  draft.options.clients = 2;
  draft.options.members = draft.random.chance(0.2);
  draft.draw_sharded({});
  draft.use_workloads({ShardClientKind::lists, ShardClientKind::tokens});
  Plan& plan = draft.plan;
  plan.chores = true;
  plan.duration = seconds(3);
  plan.pause_us *= 2;
  plan.shard_changes.clear();
  const auto below = [&](uint64_t end) { return static_cast<uint32_t>(draft.random.below(end)); };
  for (Duration at; at < plan.duration; at = at + milliseconds(below(500))) {
    const PlannedShardChange changes[] = {{at, add, {1 + below(3)}},
                                          {at, remove, {below(4)}},
                                          {at, rebalance, {}},
                                          {at, rebalance, {}},
                                          {at, copies, {below(4), 1 + below(4)}},
                                          {at, pin, {below(4), below(shared_tags)}},
                                          {at, pin, {0, below(shared_tags)}},
                                          {at, zone, {below(4)}},
                                          {at, replace_after, {1}}};
    plan.shard_changes.push_back(changes[below(std::size(changes))]);
  }
  plan.shard_changes.front() = {{}, pin, {below(4), below(3)}};
  plan.shard_changes.back() = {plan.shard_changes.back().at, rebalance, {}};
}

void focus_on_moves(Draft& draft) {
  using enum ShardClientKind;
  draft.options.tiering = draft.random.chance(0.3);
  draft.draw_sharded({FaultKind::depose, FaultKind::stall});
  if (!has_generated_clients(draft.plan))
    draft.use_workloads({accounts, lists, items, waiters, tokens, census, deadlines, retries,
                         retries, tokens, creations, feeds, room, caches});
  draft.plan.knobs.cold_keys = draft.some(10, 30);
}

void focus_on_links(Draft& draft) {
  using enum FaultKind;
  using enum ShardClientKind;
  draft.options.clients = 6;
  draft.draw_sharded({lossy, twice, overtake, fragile, depose, stop});
  draft.use_workloads({messages, messages, messages, caches, caches, caches, catalog, waiters,
                       sleepers, order, lists, tenants});
  draft.thin_out_moves();
  draft.plan.readers = draft.random.chance(0.2);
  // The links to a leader that freezes stay open, until its successor announces itself.
  const uint64_t frozen = draft.some(1, draft.plan.nodes);
  draft.add(pause, frozen, draft.random.between(100, 1'000), 800);
  sometimes_lose_a_majority(draft.plan);
}

void focus_on_backups(Draft& draft) {
  using enum ShardClientKind;
  draft.options.tiering = draft.random.chance(0.3);
  draft.draw_sharded({FaultKind::lossy, FaultKind::twice});
  draft.use_workloads({accounts, points, points, pipelines});
  draft.plan.backups = true;
  if (draft.random.chance(0.5)) return;
  // In a quiet cluster, a point takes no locks.
  draft.thin_out_moves();
  for (auto& [number, client] : draft.plan.clients) client.conversations_max = 5;
}

}  // namespace coterie::trial
