// A plan says all that a run does not get from the code: how many nodes and clients, what the
// clients do, which limits are how narrow, and what breaks when. The same plan is the same run,
// event for event. draw_plan() makes one from a seed; scenario.h writes it down and reads it back;
// shrink.h makes it smaller.
//
// Each run is a swarm of its own (Groce et al., "Swarm Testing", 2012): a random half of the kinds
// of faults is switched off and the others weigh differently, since a run with everything at once
// hides what needs quiet in between.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/tools/trial/plan/planned_change.h"
#include "coterie/tools/trial/plan/planned_fault.h"
#include "coterie/tools/trial/plan/planned_shards.h"
#include "coterie/tools/workload/script.h"

namespace coterie::trial {

// Limits and timings that some runs set to a hostile value, so that they are met often. 0: as in
// production.
struct Knobs {
  uint64_t segment_kib = 0;       // of the log
  uint64_t snapshot_log_kib = 0;  // log that makes a snapshot due
  uint64_t keep_log_kib = 0;      // of it kept behind a snapshot, and at most in memory
  uint64_t snapshot_chunk_bytes = 0;
  uint64_t snapshot_step_bytes = 0;  // of a snapshot made in one turn
  uint64_t entry_bytes = 0;          // a batch is closed above this
  uint64_t append_bytes = 0;         // of entries in one message
  uint64_t in_flight_messages = 0;   // sent to one follower and not yet answered
  uint64_t apply_bytes_a_turn = 0;
  uint64_t request_timeout_ms = 0;
  uint64_t commands_per_turn = 0;  // of all clients of a node
  uint64_t unanswered = 0;         // commands of one connection under way
  uint64_t queue_kib = 0;          // what waits at the sender of a link
  uint64_t window_kib = 0;         // what a receiver has not yet taken
  uint64_t turn_items = 0;         // frames and completions that one turn takes
  uint64_t turn_delay_us = 0;      // at most, from the first thing that is due to the turn
  uint64_t silence_ms = 0;         // until an end gives a silent connection up
  uint64_t wall_offset_ms = 0;     // each wall clock starts that far off at most, either way
  uint64_t long_work_ms = 0;       // about what a long entry takes to apply; see long_work.h
  uint64_t catch_up_log_kib = 0;   // the leader's bound for a follower that catches up; the same
  uint64_t slow_apply_ms = 0;      // what each entry takes at one follower; see slow_apply.h
  uint64_t link_delay_us = 0;      // of each frame: between this and three times as much
  uint64_t sync_delay_us = 0;   // at least; some syncs and reads take far longer, and are overtaken
  uint64_t local_delay_us = 0;  // at most, between a node and its own groups
  uint64_t distant_us = 0;      // NodeOptions::distant_from; 0: nodes measure no round trips
  uint64_t lone_entries = 0;    // for a state without a cluster: lone/lone_state.h
  uint64_t cold_keys = 0;    // written before the faults, and rarely used: operations/workloads.h
  uint64_t ceiling_kib = 0;  // of each node, which an index keeps outgrowing; the same
  uint64_t healing_ms = 0;   // all requests must end so soon after the faults
  uint64_t more_ms = 0;      // added to the duration, if the run takes a rare path: checks/reach.h
  uint64_t side_runs = 0;    // after the run, each in a world of its own: side/side_runs.h
  uint64_t visits = 0;       // a second: visitors.h
  uint64_t bare_rounds = 0;  // before the nodes start: shards/bare/bare_trial.h
  // After the faults; see progress_check.h.
  uint64_t round_trip_ms = 0;  // between any two nodes; 0: progress is not checked
  uint64_t link_kib = 0;       // a second, in each direction
  uint64_t large_kib = 0;      // of one value
  uint64_t queues = 0;         // for which a client waits at once: 2 to 10

  bool operator==(const Knobs&) const = default;
};
// Calls visit(name, value) for each; Plan's text, its digest and its parser walk it.
template <class KnobsType, class Visit>
void for_each_knob(KnobsType& knobs, Visit visit) {
  visit("segment-kib", knobs.segment_kib);
  visit("snapshot-log-kib", knobs.snapshot_log_kib);
  visit("keep-log-kib", knobs.keep_log_kib);
  visit("snapshot-chunk-bytes", knobs.snapshot_chunk_bytes);
  visit("snapshot-step-bytes", knobs.snapshot_step_bytes);
  visit("entry-bytes", knobs.entry_bytes);
  visit("append-bytes", knobs.append_bytes);
  visit("in-flight-messages", knobs.in_flight_messages);
  visit("apply-bytes-a-turn", knobs.apply_bytes_a_turn);
  visit("request-timeout-ms", knobs.request_timeout_ms);
  visit("commands-per-turn", knobs.commands_per_turn);
  visit("unanswered", knobs.unanswered);
  visit("queue-kib", knobs.queue_kib);
  visit("window-kib", knobs.window_kib);
  visit("turn-items", knobs.turn_items);
  visit("turn-delay-us", knobs.turn_delay_us);
  visit("visits", knobs.visits);
  visit("silence-ms", knobs.silence_ms);
  visit("wall-offset-ms", knobs.wall_offset_ms);
  visit("slow-apply-ms", knobs.slow_apply_ms);
  visit("long-work-ms", knobs.long_work_ms);
  visit("catch-up-log-kib", knobs.catch_up_log_kib);
  visit("link-delay-us", knobs.link_delay_us);
  visit("sync-delay-us", knobs.sync_delay_us);
  visit("local-delay-us", knobs.local_delay_us);
  visit("distant-us", knobs.distant_us);
  visit("lone-entries", knobs.lone_entries);
  visit("cold-keys", knobs.cold_keys);
  visit("bare-rounds", knobs.bare_rounds);
  visit("ceiling-kib", knobs.ceiling_kib);
  visit("healing-ms", knobs.healing_ms);
  visit("more-ms", knobs.more_ms);
  visit("side-runs", knobs.side_runs);
  visit("round-trip-ms", knobs.round_trip_ms);
  visit("link-kib", knobs.link_kib);
  visit("large-kib", knobs.large_kib);
  visit("queues", knobs.queues);
}

struct PlannedConversation {
  Duration at;  // since the clients began; later when the one before it is not over yet
  NodeId node;  // that is asked; 0: the one the client is connected to

  bool operator==(const PlannedConversation&) const = default;
};

struct PlannedClient {
  workload::Kind kind = workload::Kind::strings;
  uint64_t hurry_permille = 0;  // so often it gives up after some milliseconds
  // Of the client whose connection it uses: what the two ask goes out as a pipeline. None, or none
  // that is there: one of its own.
  std::optional<uint32_t> shares = {};
  uint64_t conversations_max = UINT64_MAX;
  std::set<uint64_t> left_out = {};  // conversations that are not held
  // When there are some, just these are held, whatever the two above say. What is left out then
  // moves none of the others in time.
  std::map<uint64_t, PlannedConversation> held = {};
  std::optional<ShardClientKind> across = {};  // in the place of `kind`; only in a sharded cluster

  bool operator==(const PlannedClient&) const = default;
};

struct Plan {
  uint64_t seed = 1;
  uint32_t nodes = 3;
  Duration duration = seconds(10);  // of the clients' work, on virtual time
  uint64_t pause_us = 20'000;       // mean, between two conversations of a client
  uint32_t keys = 6;
  uint32_t value_bytes = 0;
  bool early = false;       // clients and faults begin before the cluster is bootstrapped
  bool freeze = true;       // at the end a majority is healed first, and the rest stays as it is
  uint64_t frozen_ms = 0;   // for so long after the majority has answered: sessions are closed
  bool encryption = false;  // nodes encrypt their files and change their keys: key_changes.h
  bool zones = false;       // zones, drains, and reads with bounds: zone_clients.h
  std::map<uint32_t, PlannedClient> clients;  // by number
  uint32_t restricted = 0;  // further clients, whose users keep changing: access_clients.h
  // Further clients, which use EVENTUAL: eventual_clients.h. With them snapshots are compressed.
  uint32_t eventual = 0;
  uint32_t recipes = 0;  // further clients, which use the recipes: recipe_clients.h
  uint32_t feeds = 0;  // further clients, which mirror the data by feeds and views: feed_clients.h
  Knobs knobs;
  std::vector<PlannedFault> faults;  // in the order of their times
  uint32_t spares = 0;  // so many of the nodes, the last ones, are no members until they are added
  std::vector<PlannedChange> changes = {};  // of the members, in the order of their times
  // Not 0: the operator shards the cluster into so many groups: shards/sharding.h.
  uint32_t shards = 0;
  std::vector<PlannedShardChange> shard_changes = {};  // in the order of their times
  bool leases = false;                                 // all nodes run with `read-leases all`
  bool governor = false;                               // each node is short of memory at times
  bool tiering = false;                                // cluster/tiered_nodes.h
  bool value_damage = false;                           // to the value files of damaged_node()
  bool tiny_blocks = false;  // for large collections, on disk or in snapshots; collection_client.h
  bool readers = false;      // reads keep arriving at every node: steady_readers.h
  bool logins = false;       // passwords change while clients log in: login_clients.h
  bool replays = false;      // old requests of ONCE and FENCE come again: replay_clients.h
  bool many_names = false;   // ONCE gets more names than it keeps; the same
  bool ambushes = false;     // nodes lose power just after rare steps: ambushes.h
  bool dependent_jobs = false;  // the clients of `recipes` also add jobs that wait for others
  bool shard_first = false;     // the cluster is sharded before clients and faults begin
  bool witness = false;         // the last node is one: plan_witness.h
  bool reuse = false;           // logs reuse their old segments
  bool upkeep = false;          // nodes scrub their files, take detours, and tell their readiness
  bool self_repair = false;     // the drill for the first two of these, which it switches on
  bool copy_starts = false;     // nodes start from copies of their disks: cluster/copy_starts.h
  // See operations/workloads.h.
  bool backups = false, chores = false, erasures = false, imports = false, kills = false;
  bool absence = false, recovery = false, clock_error = false;  // operations/drills.h
  bool shapes = false;           // the seed gives the data a shape: plan_features.h
  bool faulty_minority = false;  // the last phase: cluster/faulty_minority.h
  bool calm = false;  // without faults, nobody may be refused, as with shards: cluster/calm_check.h

  uint32_t founders() const { return nodes - spares; }
  std::vector<NodeId> founder_ids() const;
  bool has_client(workload::Kind kind) const;
  bool changes_members() const { return spares != 0 || !changes.empty(); }
  bool operator==(const Plan&) const = default;
};

struct PlanOptions {
  uint64_t seed = 1;
  uint32_t nodes = 3;
  uint32_t clients = 8;
  uint32_t restricted = 0;
  Duration duration = seconds(10);
  Duration pause_mean = {};       // zero: drawn
  bool hostile = true;            // narrow limits now and then
  std::set<FaultKind> only = {};  // empty: a random half of all kinds
  bool faults = true;
  bool quotas = false;           // the commands are generated, and some clients set memory quotas
  bool documents = false;        // the commands are generated, and half of the clients use JSON
  bool search = false;           // likewise with indexes
  bool defers_indexing = false;  // some seeds get Knobs::ceiling_kib
  bool encryption = false;
  uint32_t eventual = 0;
  uint32_t recipes = 0;
  uint32_t feeds = 0;  // the commands are then generated
  bool zones = false;
  bool members = false;  // `nodes` found the cluster, spares join it, and any may be removed
  uint32_t shards = 0;
  std::optional<ShardClientKind> workload =
      {};  // with shards: the kind of all clients; none: a mix
  bool leases = false;
  bool governor = false;
  bool tiering = false;
  bool everything = false;  // the seed adds further features: plan_everything.h
  bool dependent_jobs = false;
  bool shard_first = false;
  bool witness = false;
  bool progress = false;       // plan_progress.h
  bool local_delays = false;   // in all sharded runs; `everything` has them in half
  bool distant = false;        // nodes take the shortcuts for distant peers
  bool draws_cluster = false;  // the seed also adds shards, tiering, search, a witness or progress
  bool draws_focus = false;    // most seeds give a focused plan instead: plan_focus.h
  std::string focus = {};      // not empty: all seeds give one of this name
  int64_t fault_density = 1;   // faults come so many times as often
};

// The usual size of a sharded run: more nodes than copies, so that clients use nodes without a replica.
PlanOptions sharded_plan_options(uint32_t shards);
Plan draw_plan(const PlanOptions& options);
// The kinds of faults in it: "crash lossy partition".
std::string fault_kinds_of(const Plan& plan);

inline NodeId damaged_node(const Plan& plan) { return NodeId(1 + plan.seed / 2 % plan.nodes); }

}  // namespace coterie::trial
