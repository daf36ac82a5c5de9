// See plan_settings.h.
#include "coterie/tools/trial/plan_settings.h"

#include <algorithm>
#include <functional>
#include <vector>

#include <fmt/format.h>

#include "coterie/tools/sim/run_length_codec.h"
#include "coterie/tools/trial/checks/memory_rules.h"
#include "coterie/tools/trial/clients/zone_clients.h"
#include "coterie/tools/trial/cluster/strikes.h"
#include "coterie/tools/trial/long_work.h"
#include "coterie/tools/trial/operations/drills.h"
#include "coterie/tools/trial/plan/plan_witness.h"

namespace coterie::trial {

namespace {
constexpr uint64_t usual_segment_bytes = 1 << 20;

template <class Limit>
void set(Limit& limit, uint64_t value) {
  if (value != 0) limit = static_cast<Limit>(value);
}

// For how long a fault can hold messages up, a reading of a wall clock among them.
int64_t delay_ms(const PlannedFault& fault) {
  switch (fault.kind) {
    case FaultKind::pause:
    case FaultKind::slow:
    case FaultKind::partition:
    case FaultKind::one_way:
    case FaultKind::deaf:
    case FaultKind::flap:
    case FaultKind::bridge:
    case FaultKind::clog:
    case FaultKind::late:
    case FaultKind::narrow:
    case FaultKind::suspend:
      return fault.length.ms();
    case FaultKind::strikes:
      return Strikes::length_max.ms();
    default:
      return 0;
  }
}

// How far the steps of the plan can take the lower median of a majority's wall clocks from true
// time, which is what log time follows: ahead, which it follows at once, and behind, where it can
// at most stand still.
struct Median {
  int64_t ahead_ms = 0, behind_ms = 0;
};

Median median_of(const Plan& plan) {
  std::vector<int64_t> now(plan.nodes), highest(plan.nodes), lowest(plan.nodes);
  for (const PlannedFault& fault : plan.faults) {
    if (fault.kind != FaultKind::step) continue;
    const size_t node = fault.node.value - 1;
    now[node] += fault.amount;
    highest[node] = std::max(highest[node], now[node]);
    lowest[node] = std::min(lowest[node], now[node]);
  }
  std::sort(highest.begin(), highest.end(), std::greater<>());
  std::sort(lowest.begin(), lowest.end());
  // Of those that are heard: a majority at least.
  const size_t majority = plan.changes_members() ? 1 : plan.nodes / 2 + 1;
  return {highest[majority / 2], -lowest[(majority - 1) / 2]};
}
}  // namespace

sim::SimOptions simulation_options(const Plan& plan) {
  sim::SimOptions options;
  options.seed = plan.seed;
  options.clock.wall_offset_max = milliseconds(static_cast<int64_t>(plan.knobs.wall_offset_ms));
  set(options.link.queue_bytes_max, plan.knobs.queue_kib << 10);
  set(options.link.window_bytes, plan.knobs.window_kib << 10);
  set(options.turn.items_max, plan.knobs.turn_items);
  if (const auto most = static_cast<int64_t>(plan.knobs.turn_delay_us))
    options.turn.quantum = sim::Delay::uniform(microseconds(1), microseconds(most));
  if (const Duration least = microseconds(static_cast<int64_t>(plan.knobs.link_delay_us));
      least.ns != 0)
    options.link.delay = sim::Delay::uniform(least, least * 3);
  if (const Duration least = microseconds(static_cast<int64_t>(plan.knobs.sync_delay_us));
      least.ns != 0) {
    options.disk.sync_delay = sim::Delay::pareto(least, 0.9, least * 60);
    options.disk.read_delay = sim::Delay::pareto(least / 4, 0.6, least * 60);
    options.disk.syncs_overlap = true;
  }
  if (plan.knobs.silence_ms != 0) {
    const Duration silence = milliseconds(static_cast<int64_t>(plan.knobs.silence_ms));
    options.link.silence_timeout = sim::Delay::uniform(silence, silence * 2);
  }
  return options;
}

node::NodeOptions node_options(const Plan& plan, NodeId node) {
  const Knobs& knobs = plan.knobs;
  node::NodeOptions options;
  options.node = node;
  for (uint64_t i = 1; i <= plan.nodes; ++i)
    options.named[NodeId(i)] = fmt::format("node-{}:7579", i);
  options.resp_address = fmt::format("node-{}:7379", node.value);
  // The oracle's time only rises, so only a drill may set it back.
  options.replica.resets_time = corrects_clocks(plan);
  options.zone = planned_zone(plan, node);
  if (plan.shards > 0 && !plan.zones) options.zone = node.value == 1 ? "far" : near_zone;
  // A run writes little: of larger segments it would hold, and read at each start, mostly zeros.
  options.log.segment_bytes = usual_segment_bytes;
  set(options.log.segment_bytes, knobs.segment_kib << 10);
  options.log.reserve_bytes = store::reserve_for_segments(options.log.segment_bytes);
  if (plan.reuse)
    options.log.reuse_secret = static_cast<uint32_t>(mix_seed(plan.seed, node.value)) | 1;
  if (const auto most = static_cast<int64_t>(knobs.local_delay_us)) {
    options.local_delay = [most,
                           random = Random(mix_seed(plan.seed, 9'100 + node.value))]() mutable {
      return random.chance(0.5) ? microseconds(random.between(0, most)) : Duration();
    };
  }
  options.asks_for_detours = plan.upkeep || plan.self_repair;
  if (knobs.distant_us != 0)
    options.distant_from = microseconds(static_cast<int64_t>(knobs.distant_us));
  options.replica.increments.saved_words_least = plan.seed % 4 == 0 ? UINT64_MAX : 0;
  if (options.asks_for_detours) options.replica.scrub_pause = milliseconds(500);
  options.replica.raft.witness = node == witness_of(plan);
  set(options.replica.snapshot_log_bytes, knobs.snapshot_log_kib << 10);
  // The next snapshot is always due, whatever the size of the data.
  if (knobs.snapshot_log_kib == 1) options.replica.snapshot_log_percent = 0;
  set(options.replica.keep_log_bytes, knobs.keep_log_kib << 10);
  set(options.replica.memory_log_bytes, knobs.keep_log_kib << 10);
  set(options.replica.snapshot_step_bytes_max, knobs.snapshot_step_bytes);
  if (plan.eventual > 0) options.replica.codec = &sim::run_length_codec();
  options.replica.memory_ceiling = planned_ceiling(plan, node);
  options.replica.may_have_promised_leases = plan.leases;
  set(options.replica.entry_bytes, knobs.entry_bytes);
  set(options.replica.apply_bytes_a_turn, knobs.apply_bytes_a_turn);
  set(options.replica.raft.snapshot_chunk_bytes, knobs.snapshot_chunk_bytes);
  set(options.replica.raft.append_bytes_max, knobs.append_bytes);
  set(options.replica.raft.in_flight_messages_max, knobs.in_flight_messages);
  if (knobs.request_timeout_ms != 0)
    options.replica.request_timeout = milliseconds(static_cast<int64_t>(knobs.request_timeout_ms));
  return options;
}

server::ConnectionLimits connection_limits(const Plan& plan) {
  server::ConnectionLimits limits;
  set(limits.commands_per_turn_max, plan.knobs.commands_per_turn);
  set(limits.commands_resumed_per_turn_max, plan.knobs.commands_per_turn);
  set(limits.unanswered_max, plan.knobs.unanswered);
  return limits;
}

// A new leader takes over the lower median of a majority's wall clocks, as it has read them from
// messages: log time may jump ahead by as much as the clocks differ and as the readings of an
// earlier leader were late, and a key goes so much too early. It goes late by as long as nobody
// leads, which has no bound here.
checker::Bounds checker_bounds(const Plan& plan) {
  constexpr int64_t usual_ms = 100, drift_ppm_max = 500;
  const int64_t run_ms = plan.duration.ms() + 60'000;
  const Median median = median_of(plan);
  int64_t apart_ms = usual_ms + 2 * static_cast<int64_t>(plan.knobs.wall_offset_ms) +
                     run_ms * drift_ppm_max / 1'000'000 + median.ahead_ms +
                     std::min(median.behind_ms, run_ms);
  int64_t longest_delay_ms = 0;
  for (const PlannedFault& fault : plan.faults)
    longest_delay_ms = std::max(longest_delay_ms, delay_ms(fault));
  apart_ms += longest_delay_ms + (plan.knobs.long_work_ms == 0 ? 0 : slow_entry_max.ms());
  checker::Bounds bounds;
  bounds.slack.absolute_ns = apart_ms * 1'000'000;
  bounds.slack.ends = false;
  return bounds;
}

}  // namespace coterie::trial
