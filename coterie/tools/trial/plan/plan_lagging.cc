// See plan_lagging.h.
#include "coterie/tools/trial/plan/plan_lagging.h"

#include <algorithm>

namespace coterie::trial {

namespace {

void leave_node_behind(Random& random, Duration from, Duration away, Plan& plan) {
  const auto add = [&](FaultKind kind, NodeId node, NodeId peer, Duration at, Duration length,
                       int64_t amount = 0) {
    if (at < plan.duration) plan.faults.push_back({at, kind, node, peer, 0, length, amount});
  };
  const NodeId node(1 + random.below(plan.founders()));
  const Duration deaf = away + milliseconds(random.between(0, 60));
  const Duration mute = away + milliseconds(random.between(0, 60));
  const Duration slow = milliseconds(random.between(200, 500));
  const int64_t delay_ms = random.between(3, 25);
  const bool breaks = random.chance(0.8);
  add(FaultKind::deaf, node, {}, from, deaf);
  for (uint64_t id = 1; id <= plan.nodes; ++id) {
    const NodeId other(id);
    if (other == node) continue;
    add(FaultKind::one_way, node, other, from, mute);
    add(FaultKind::late, other, node, from + away, slow, delay_ms);
    if (!breaks) continue;
    add(FaultKind::cut_off, other, node, from + deaf - milliseconds(1), {});
    add(FaultKind::cut_off, node, other, from + mute - milliseconds(1), {});
  }
  if (random.chance(0.7)) add(FaultKind::stall, node, {}, from + away, slow);
}

}  // namespace

void draw_lagging_nodes(Random& random, bool hostile, Plan& plan) {
  if (plan.founders() < 3 || (!plan.logins && !plan.readers)) return;
  if (hostile && random.chance(plan.leases ? 0.8 : 0.3)) {
    plan.knobs.append_bytes = static_cast<uint64_t>(random.between(256, 1'024));
    plan.knobs.in_flight_messages = static_cast<uint64_t>(random.between(1, 2));
  }
  bool is_long = plan.logins;
  for (Duration at = milliseconds(random.between(300, 800)); at < plan.duration;) {
    const Duration away =
        milliseconds(is_long ? random.between(2'800, 3'200) : random.between(220, 500));
    leave_node_behind(random, at, away, plan);
    at = at + away + milliseconds(random.between(500, 1'000) * (is_long ? 2 : 1));
    is_long = plan.logins && (!plan.readers || random.chance(0.3));
  }
  std::ranges::stable_sort(plan.faults, {}, &PlannedFault::at);
}

}  // namespace coterie::trial
