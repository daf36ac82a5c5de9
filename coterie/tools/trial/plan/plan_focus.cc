// See plan_focus.h.
#include "coterie/tools/trial/plan/plan_focus.h"

#include <algorithm>

#include "coterie/base/random.h"
#include "coterie/tools/trial/plan/plan_features.h"
#include "coterie/tools/trial/plan/plan_generated.h"
#include "coterie/tools/trial/plan/plan_lagging.h"
#include "coterie/tools/trial/plan/plan_progress.h"

namespace coterie::trial {

namespace {

// Each focus sets `options`, calls draw(), and then adjusts `plan`.
struct Draft {
  explicit Draft(uint64_t seed) : random(mix_seed(seed, 4'800)) {
    options.seed = seed;
    options.clients = 4;
    options.duration = seconds(3);
    options.pause_mean = milliseconds(random.between(8, 30));
    options.encryption = random.chance(0.15);
    options.leases = random.chance(0.2);
  }

  uint64_t some(int64_t least, int64_t most) {
    return static_cast<uint64_t>(random.between(least, most));
  }

  // About half of these kinds strike.
  void draw(std::initializer_list<FaultKind> kinds, int64_t density) {
    for (const FaultKind kind : kinds) {
      if (random.chance(0.5)) options.only.insert(kind);
    }
    options.faults = !options.only.empty();
    options.fault_density = density;
    plan = draw_plan(options);
    for (PlannedFault& fault : plan.faults) {
      if (fault.length.ms() > 1'000) fault.length = milliseconds(fault.length.ms() / 3);
    }
    plan.early = false;
    plan.frozen_ms = 0;
    plan.reuse |= random.chance(0.6);
    plan.copy_starts = true;
    Knobs& knobs = plan.knobs;
    knobs.long_work_ms = knobs.catch_up_log_kib = 0;
    if (knobs.segment_kib == 0) knobs.segment_kib = 64;
    if (knobs.snapshot_log_kib == 1) make_snapshots_often();
    // These widen the gaps between the steps of a protocol.
    if (random.chance(0.7)) knobs.link_delay_us = some(200, plan.shards > 0 ? 1'500 : 4'000);
    if (random.chance(0.7)) knobs.sync_delay_us = some(100, plan.shards > 0 ? 250 : 1'000);
  }

  void draw_sharded(std::initializer_list<FaultKind> kinds) {
    options.shards = random.chance(0.7) ? 3 : 2;
    options.nodes = random.chance(0.6) ? 4 : 3;
    if (may_have_witness && !options.members && Random(mix_seed(options.seed, 4'801)).chance(0.2)) {
      options.witness = true;
      options.nodes = 3;
    }
    options.shard_first = true;
    options.duration = seconds(2);
    options.pause_mean = options.pause_mean * 2;
    draw(kinds, 1);
    plan.freeze = false;
    // Only then does a request to a group fail within one of the short faults.
    if (!options.progress && random.chance(0.5)) plan.knobs.request_timeout_ms = some(300, 500);
  }

  void make_snapshots_often() {
    plan.knobs.segment_kib = 16;
    plan.knobs.snapshot_log_kib = some(2, 12);
    plan.knobs.keep_log_kib = 1;
  }

  // Each pair of clients gets one of these kinds.
  void use_workloads(std::vector<ShardClientKind> kinds) {
    for (auto& [number, client] : plan.clients) {
      if (number % 2 == 0) std::swap(kinds[0], kinds[random.below(kinds.size())]);
      client.kind = {};
      client.shares.reset();
      client.across = kinds[0];
    }
  }

  // Then no request may be refused, or stay without an answer.
  void make_calm() {
    plan.calm = true;
    plan.freeze = false;  // clients would be taken from the other nodes
    plan.faults.clear();
    plan.knobs.request_timeout_ms = 0;
    for (auto& [number, client] : plan.clients) client.hurry_permille = 0;
  }

  // For increments, which needs a run without tiering. Its large elements need the usual limits.
  void sometimes_use_tiny_blocks() {
    if (plan.tiering || !Random(mix_seed(plan.seed, 4'802)).chance(0.5)) return;
    plan.tiny_blocks = true;
    plan.knobs.snapshot_chunk_bytes = plan.knobs.snapshot_step_bytes = plan.knobs.queue_kib = 0;
  }

  void thin_out_moves() {
    std::erase_if(plan.shard_changes,
                  [&](const PlannedShardChange&) { return random.chance(0.85); });
  }

  void add(FaultKind kind, uint64_t node, int64_t at_ms, int64_t length_ms, uint64_t peer = 0) {
    plan.faults.push_back(
        {milliseconds(at_ms), kind, NodeId(node), NodeId(peer), 0, milliseconds(length_ms)});
  }

  Random random;
  PlanOptions options;
  Plan plan;
  int64_t strikes_max = 11;      // many would upset faults that are timed to follow each other
  bool may_have_witness = true;  // with shards
};

void focus_on_elections(Draft& draft) {
  using enum FaultKind;
  draft.options.nodes = draft.random.chance(0.5) ? 5 : 3;
  draft.options.clients = 2;
  draft.options.duration = seconds(6);
  draft.draw({storm, depose, stop, partition, clog, twice, overtake, late, stall}, 3);
}

void focus_on_members(Draft& draft) {
  using enum FaultKind;
  draft.options.members = true;
  draft.options.clients = 2;
  draft.options.duration = seconds(6);
  draft.options.pause_mean = milliseconds(80);
  draft.draw({depose, lag, clog, overtake, late}, 2);
  // A leader that has just been cut off still takes a change, which is then taken back.
  for (const PlannedChange& change : draft.plan.changes) {
    if (draft.random.chance(0.3)) draft.add(depose, 0, change.at.ms(), 700);
  }
  if (draft.random.chance(0.6)) return;
  // The first changes come while a founder is known to be down.
  using enum PlannedChange::Kind;
  std::vector<PlannedChange>& changes = draft.plan.changes;
  draft.strikes_max = 2;
  draft.add(kill, draft.some(1, 3), 0, 3'000);
  std::erase_if(changes, [](const PlannedChange& change) { return change.at < seconds(2); });
  changes.insert(changes.begin(),
                 {{milliseconds(700), draft.random.chance(0.7) ? add_read_replica : add, NodeId(4)},
                  {milliseconds(1'700), remove, NodeId(draft.some(1, 3))}});
}

void focus_on_log(Draft& draft) {
  using enum FaultKind;
  draft.options.duration = seconds(6);
  draft.strikes_max = 30;
  draft.draw({crash, kill, crash_all, kill_all, depose, rot, rot_state, unreadable, misdirect,
              fail_sync, full},
             3);
  draft.make_snapshots_often();
  if (draft.random.chance(0.5)) {  // only a log of several segments can be damaged inside
    draft.plan.knobs.snapshot_log_kib = draft.plan.knobs.keep_log_kib = 64;
    draft.plan.value_bytes = static_cast<uint32_t>(draft.some(500, 1'200));
    draft.strikes_max = 6;
  }
  draft.plan.reuse = draft.random.chance(0.8);
  draft.plan.ambushes = true;
  draft.sometimes_use_tiny_blocks();
}

void focus_on_snapshots(Draft& draft) {
  using enum FaultKind;
  draft.options.tiering = draft.random.chance(0.8);
  draft.options.governor = draft.random.chance(0.3);
  draft.draw({lag, wipe, rot_snapshot, full, stall, stop}, 4);
  draft.make_snapshots_often();
  draft.plan.knobs.cold_keys = draft.some(20, 80);
  draft.plan.chores = true;
  draft.plan.backups = draft.random.chance(0.3);
  draft.sometimes_use_tiny_blocks();
  if (draft.random.chance(0.7)) return;
  // A follower that applies slowly reads its entries back, while the leader leaves it behind.
  draft.plan.knobs.slow_apply_ms = draft.some(10, 30);
  draft.plan.knobs.apply_bytes_a_turn = 1;
  draft.plan.knobs.queue_kib = 0;
}

// The witness has to lead: one node misses entries, and returns as the other fails.
void focus_on_witness(Draft& draft) {
  using enum FaultKind;
  draft.options.witness = true;
  draft.options.nodes = draft.random.chance(0.3) ? 5 : 3;
  draft.options.duration = seconds(5);
  draft.options.clients = 3;
  draft.draw({lag, wipe, rot, stall, late}, 1);
  draft.make_snapshots_often();
  if (draft.plan.nodes == 3 && draft.random.chance(0.4)) {
    // The other node returns at once, but without its snapshot.
    draft.plan.faults.clear();
    draft.strikes_max = 1;
    draft.plan.knobs.sync_delay_us = 3'000;  // so that the witness leads for a while
    for (const int64_t at_ms : {700, 3'000}) {
      const uint64_t behind = draft.some(1, 2), other = 3 - behind;
      draft.add(one_way, other, at_ms, 1'000, behind);
      draft.add(one_way, behind, at_ms, 1'000, other);
      draft.add(rot_snapshot, other, at_ms + 900, 5);
      draft.add(cut_off, other, at_ms + 899, 0, behind);
    }
    return;
  }
  const uint64_t at_once = draft.plan.nodes / 2;
  uint64_t turn = draft.some(0, 3);
  for (int64_t at_ms = 300; at_ms < draft.plan.duration.ms();) {
    const int64_t length_ms = draft.random.between(700, 1'600);
    for (uint64_t i = 0; i < at_once; ++i)
      draft.add(kill, 1 + turn++ % (2 * at_once), at_ms, length_ms);
    at_ms += length_ms + (draft.random.chance(0.5) ? 0 : draft.random.between(0, 300));
  }
}

void focus_on_sessions(Draft& draft) {
  using enum FaultKind;
  draft.options.clients = 6;
  draft.options.leases = draft.random.chance(0.5);
  draft.draw({depose, lag, pause, lossy, twice, overtake, fragile}, 3);
  draft.make_snapshots_often();
  if (has_generated_clients(draft.plan)) {
    for (const uint32_t number : {6u, 7u, 8u})
      draft.plan.clients[number].kind = workload::Kind::contender;
  }
  draft.plan.readers = true;
  draft.plan.absence = draft.random.chance(0.3);
  if (draft.random.chance(0.3)) draw_lagging_nodes(draft.random, true, draft.plan);
  if (draft.random.chance(0.1)) draft.make_calm();
  if (draft.random.chance(0.4)) make_distant(draft.plan);  // early commits concern reads
}

void focus_on_sites(Draft& draft) {
  using enum FaultKind;
  draft.options.clients = 2;
  draft.options.eventual = 5;
  draft.options.duration = seconds(5);
  draft.options.zones = draft.random.chance(0.5);
  draft.options.nodes = draft.options.zones && draft.random.chance(0.5) ? 5 : 3;
  if (draft.options.zones) draft.options.clients = 5;
  draft.draw({crash, kill, crash_all, partition, deaf, full}, 2);
  if (draft.random.chance(0.3)) return;
  // One site is cut off for long, and restarts meanwhile.
  const uint64_t node = draft.some(1, draft.plan.nodes);
  draft.add(deaf, node, 400, 4'500);
  for (uint64_t peer = 1; peer <= draft.plan.nodes; ++peer) {
    if (peer != node) draft.add(one_way, node, 400, 4'500, peer);
  }
  for (int64_t at_ms = 1'200; at_ms < draft.plan.duration.ms();
       at_ms += draft.random.between(2'300, 2'800))
    draft.add(kill, node, at_ms, 1);
}

void focus_on_search(Draft& draft) {
  using enum FaultKind;
  draft.options.search = true;
  draft.options.tiering = draft.random.chance(0.3);
  draft.options.duration = seconds(2);
  draft.random.chance(0.3) ? draft.draw_sharded({kill}) : draft.draw({kill, lag}, 2);
  draft.make_snapshots_often();
  draft.plan.pause_us /= 3;
  draft.plan.imports = draft.random.chance(0.4);  // expired keys then stay in the indexes
}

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

void focus_on_limits(Draft& draft) {
  using enum FaultKind;
  draft.options.governor = true;
  draft.options.tiering = draft.random.chance(0.4);
  if (draft.random.chance(0.4)) {
    draft.options.workload =
        draft.random.chance(0.5) ? ShardClientKind::evictions : ShardClientKind::room;
    draft.draw_sharded({});
  } else {
    draft.options.clients = 6;
    draft.options.quotas = true;
    draft.draw({lag, kill}, 1);
  }
  for (uint64_t node = 1; node <= draft.plan.nodes; ++node) {
    if (draft.random.chance(0.3)) continue;
    draft.add(full, node, draft.random.between(300, 700), 1'000);
    draft.plan.faults.back().amount = draft.random.between(0, 100);
    draft.plan.faults.back().seed = 1;
  }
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

void focus_on_operations(Draft& draft) {
  using enum FaultKind;
  draft.options.clients = 2;
  draft.options.tiering = draft.random.chance(0.3);
  draft.may_have_witness = false;  // no drill is staged with one
  draft.random.chance(0.6) ? draft.draw_sharded({stop}) : draft.draw({stop, lag, full}, 2);
  draft.thin_out_moves();
  Plan& plan = draft.plan;
  for (auto& [number, client] : plan.clients) client = {};
  plan.chores = true;
  plan.imports = draft.random.chance(0.5);
  plan.backups = !plan.imports;
  plan.self_repair = draft.random.chance(0.6);
  plan.absence = draft.random.chance(0.15);
  plan.recovery = draft.random.chance(0.7);
  plan.clock_error =
      (plan.self_repair || plan.recovery) && Random(mix_seed(plan.seed, 4'821)).chance(0.4);
}

void focus_on_erasure(Draft& draft) {
  using enum FaultKind;
  draft.options.clients = 2;
  draft.options.encryption = false;  // the check reads the files
  draft.options.tiering = draft.random.chance(0.6);
  if (draft.random.chance(0.4)) {
    draft.draw_sharded({stop, crash});
    if (draft.random.chance(0.5)) draft.thin_out_moves();
  } else {
    draft.options.witness = draft.random.chance(0.3);
    draft.options.duration = seconds(6);
    draft.draw({lag, wipe, crash, kill, stop, full}, 1);
  }
  draft.strikes_max = 4;
  if (draft.random.chance(0.5)) draft.make_snapshots_often();
  draft.plan.knobs.cold_keys = draft.some(10, 40);
  draft.plan.tiny_blocks |= !draft.plan.tiering;
  draft.plan.erasures = true;
}

void focus_on_access(Draft& draft) {
  using enum FaultKind;
  draft.options.clients = 2;
  draft.options.restricted = 6;
  draft.options.duration = seconds(5);
  draft.draw({lag, depose, kill}, 1);
  draft.strikes_max = 4;
  (draft.random.chance(0.6) ? draft.plan.logins : draft.plan.replays) = true;
  draw_lagging_nodes(draft.random, true, draft.plan);
}

void focus_on_recipes(Draft& draft) {
  using enum FaultKind;
  draft.options.clients = 2;
  draft.options.recipes = 8;
  draft.options.dependent_jobs = draft.random.chance(0.5);
  draft.draw({pause, depose, kill}, 1);
  draft.strikes_max = 4;
}

void focus_on_feeds(Draft& draft) {
  using enum FaultKind;
  draft.options.feeds = 2;
  draft.options.documents = draft.random.chance(0.6);
  draft.options.tiering = draft.random.chance(0.3);
  draft.draw({lag, kill}, 1);
  draft.strikes_max = 4;
}

// Many commands on one group, whose replies the model judges. Restarts show what snapshots lose.
void focus_on_commands(Draft& draft) {
  using enum FaultKind;
  draft.options.clients = 8;
  draft.options.documents = true;
  draft.options.tiering = draft.random.chance(0.2);
  draft.options.duration = seconds(2);
  draft.options.pause_mean = milliseconds(draft.random.between(3, 6));
  draft.draw({kill}, 1);
  draft.strikes_max = 2;
  if (draft.random.chance(0.4)) return;
  for (auto& [number, client] : draft.plan.clients) {
    if (client.kind == workload::Kind::documents) client.kind = workload::Kind::commands;
  }
}

void focus_on_progress(Draft& draft) {
  draft.options.progress = true;
  draft.options.clients = 2;
  draft.random.chance(0.3) ? draft.draw_sharded({}) : draft.draw({}, 1);
  draft.plan.duration = milliseconds(500);
  draft.plan.shard_changes.clear();
  draft.plan.knobs.segment_kib = draft.plan.knobs.sync_delay_us = 0;
}

struct Focus {
  std::string_view name;
  void (*draw)(Draft&);  // null: plan_everything.h draws the plan
  // Of its duration, unless the run takes a rare path. A focus whose faults tell a story needs all of it.
  int64_t usual_percent = 50;
};

constexpr Focus focus_by_seed[] = {{"mix", nullptr},
                                   {"elections", focus_on_elections},
                                   {"transactions", focus_on_transactions},
                                   {"log", focus_on_log},
                                   {"snapshots", focus_on_snapshots},
                                   {"moves", focus_on_moves},
                                   {"members", focus_on_members, 100},
                                   {"witness", focus_on_witness, 100},
                                   {"links", focus_on_links},
                                   {"sessions", focus_on_sessions},
                                   {"backups", focus_on_backups},
                                   {"search", focus_on_search},
                                   {"sites", focus_on_sites, 100},
                                   {"operations", focus_on_operations},
                                   {"access", focus_on_access, 100},
                                   {"placement", focus_on_placement, 100},
                                   {"limits", focus_on_limits},
                                   {"snapshots", focus_on_snapshots},
                                   {"transactions", focus_on_transactions},
                                   {"log", focus_on_log},
                                   {"progress", focus_on_progress, 100},
                                   {"moves", focus_on_moves},
                                   {"erasure", focus_on_erasure, 100},
                                   {"snapshots", focus_on_snapshots},
                                   {"sessions", focus_on_sessions},
                                   {"search", focus_on_search},
                                   {"links", focus_on_links},
                                   {"feeds", focus_on_feeds},
                                   {"recipes", focus_on_recipes, 100},
                                   {"contention", focus_on_contention, 100},
                                   {"members", focus_on_members, 100},
                                   {"commands", focus_on_commands},
                                   {"elections", focus_on_elections},
                                   {"log", focus_on_log},
                                   {"commands", focus_on_commands},
                                   {"contention", focus_on_contention, 100},
                                   {"witness", focus_on_witness, 100}};
static_assert(std::size(focus_by_seed) == focus_period);

}  // namespace

std::vector<std::string_view> focus_names() {
  std::set<std::string_view> names;
  for (const Focus& focus : focus_by_seed) names.insert(focus.name);
  return {names.begin(), names.end()};
}

std::optional<Plan> draw_focused(const PlanOptions& options) {
  if (options.focus.empty() && !options.draws_focus) return {};
  const Focus* focus = options.focus.empty()
                           ? &focus_by_seed[options.seed % focus_period]
                           : std::ranges::find(focus_by_seed, options.focus, &Focus::name);
  if (focus == std::end(focus_by_seed) || focus->draw == nullptr) return {};
  Draft draft(options.seed);
  draft.options.local_delays = options.local_delays;
  focus->draw(draft);
  Plan& plan = draft.plan;
  plan.knobs.healing_ms = 7'000;
  plan.frozen_minority = true;
  draw_features(plan);
  if (plan.calm) return std::move(plan);
  // Faults and changes are drawn for the whole time, but only a run that takes a rare path gets the rest.
  const int64_t whole_ms = plan.duration.ms();
  plan.duration = milliseconds(whole_ms * focus->usual_percent / 100);
  plan.knobs.more_ms = static_cast<uint64_t>(std::max(whole_ms - plan.duration.ms(), whole_ms / 4));
  draft.add(FaultKind::strikes, 0, 100,
            plan.duration.ms() + static_cast<int64_t>(plan.knobs.more_ms));
  plan.faults.back().amount = draft.random.between(1, draft.strikes_max);
  plan.faults.back().seed = draft.some(1, 1'000'000);
  std::ranges::stable_sort(plan.faults, {}, &PlannedFault::at);
  return std::move(plan);
}

}  // namespace coterie::trial
