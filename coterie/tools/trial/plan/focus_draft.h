// What the focuses (plan_focus.h) share while they draw a plan.
#pragma once

#include <algorithm>
#include <initializer_list>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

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

// In sharded_focuses.cc.
void focus_on_transactions(Draft& draft);
void focus_on_contention(Draft& draft);
void focus_on_placement(Draft& draft);
void focus_on_moves(Draft& draft);
void focus_on_links(Draft& draft);
void focus_on_backups(Draft& draft);

}  // namespace coterie::trial
