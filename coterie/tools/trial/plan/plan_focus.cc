// See plan_focus.h.
#include "coterie/tools/trial/plan/plan_focus.h"

#include <algorithm>

#include "coterie/tools/trial/plan/focus_draft.h"
#include "coterie/tools/trial/plan/plan_everything.h"
#include "coterie/tools/trial/plan/plan_features.h"
#include "coterie/tools/trial/plan/plan_generated.h"
#include "coterie/tools/trial/plan/plan_lagging.h"
#include "coterie/tools/trial/plan/plan_progress.h"

namespace coterie::trial {

namespace {

void focus_on_elections(Draft& draft) {
  using enum FaultKind;
  draft.options.nodes = draft.random.chance(0.5) ? 5 : 3;
  draft.options.clients = 2;
  draft.options.duration = seconds(6);
  draft.draw({storm, depose, stop, partition, clog, twice, overtake, late, stall}, 3);
  if (draft.random.chance(0.7)) return;
  // The voters' disks are so slow that their votes come after the candidate's timeout.
  for (int64_t at_ms = 200; at_ms < 6'000; at_ms += 2'000) {
    const uint64_t candidate = draft.some(1, draft.plan.nodes);
    draft.add(depose, 0, at_ms, draft.random.between(100, 500));
    for (uint64_t node = 1; node <= draft.plan.nodes; ++node) {
      if (node != candidate) draft.add(stall, node, at_ms, draft.random.between(600, 1'400));
    }
  }
}

void focus_on_members(Draft& draft) {
  using enum FaultKind;
  draft.options.members = true;
  draft.options.clients = 2;
  draft.options.duration = seconds(6);
  draft.options.pause_mean = milliseconds(80);
  draft.draw({depose, lag, clog, overtake, late}, 2);
  draft.plan.knobs.visits = 2;  // they show whether all nodes know the members in the end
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
  if (!draft.random.chance(0.4)) return;
  make_distant(draft.plan);  // early commits concern reads
  // One follower commits unheard, while the other answers heartbeats and syncs nothing.
  for (int64_t at_ms = 100; at_ms < 3'000 && !draft.plan.calm; at_ms += 200) {
    const uint64_t slow = draft.some(1, 3), unheard = 1 + (slow + draft.some(0, 1)) % 3;
    draft.add(stall, slow, at_ms, 120);
    draft.add(stall, unheard, at_ms, 50);
    draft.add(one_way, unheard, at_ms + 45, 60, 6 - slow - unheard);
  }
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
  draft.plan.many_names = draft.plan.replays && draft.random.chance(0.5);
  draw_lagging_nodes(draft.random, true, draft.plan);
  fit_knobs_to_state(draft.plan);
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

// Dense visits, so that each dialogue meets the faults. Some expect more of a calm run.
void focus_on_visitors(Draft& draft) {
  using enum FaultKind;
  draft.options.clients = 2;
  // These take turns, so that the first few tours (clients/tour.h) meet them all.
  draft.options.tiering = draft.options.seed % 3 == 0;
  if (draft.options.seed % 2 == 0) {
    draft.draw_sharded({one_way, fragile});
  } else {
    draft.draw({one_way, fragile, lag, kill}, 2);
  }
  for (auto& [number, client] : draft.plan.clients) client = {};
  draft.plan.knobs.visits = 100;
  draft.strikes_max = 4;
  if (draft.plan.shards == 0 && draft.random.chance(0.5))
    draft.plan.knobs.slow_apply_ms = draft.some(3, 8);
  if (draft.plan.tiering || draft.random.chance(0.6)) return;
  draft.plan.duration = seconds(1);
  draft.make_calm();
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

// The number of rows is prime, because other parts of a plan depend on the remainders of its seed.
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
                                   {"visitors", focus_on_visitors},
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
                                   {"visitors", focus_on_visitors}};

}  // namespace

std::vector<std::string_view> focus_names() {
  std::set<std::string_view> names;
  for (const Focus& focus : focus_by_seed) names.insert(focus.name);
  return {names.begin(), names.end()};
}

std::optional<Plan> draw_focused(const PlanOptions& options) {
  if (options.focus.empty() && !options.draws_focus) return {};
  const Focus* focus = options.focus.empty()
                           ? &focus_by_seed[options.seed % std::size(focus_by_seed)]
                           : std::ranges::find(focus_by_seed, options.focus, &Focus::name);
  if (focus == std::end(focus_by_seed) || focus->draw == nullptr) return {};
  Draft draft(options.seed);
  draft.options.local_delays = options.local_delays;
  focus->draw(draft);
  Plan& plan = draft.plan;
  plan.knobs.healing_ms = 7'000;
  plan.faulty_minority = true;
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
