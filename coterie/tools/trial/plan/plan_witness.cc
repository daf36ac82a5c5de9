// See plan_witness.h.
#include "coterie/tools/trial/plan/plan_witness.h"

#include <algorithm>

#include "coterie/base/random.h"

namespace coterie::trial {

namespace {

// The last outage outlasts the run, so that the majority which is healed first may depend on the witness.
void draw_outages_in_turn(Plan& plan) {
  Random random(mix_seed(plan.seed, 4'500));
  uint64_t turn = random.next() % plan.nodes;
  for (Duration at = milliseconds(plan.duration.ms() / 2); at < plan.duration; ++turn) {
    const Duration length = milliseconds(random.between(400, 2'000));
    const FaultKind kind = random.chance(0.5) ? FaultKind::crash : FaultKind::kill;
    for (uint64_t i = 0; i < (plan.nodes - 1) / 2; ++i) {
      const NodeId node(1 + (turn * ((plan.nodes - 1) / 2) + i) % (plan.nodes - 1));
      plan.faults.push_back({at, kind, node, {}, 0, length});
    }
    at = at + length;
  }
  std::ranges::stable_sort(plan.faults, {}, &PlannedFault::at);
}

}  // namespace

Plan draw_with_witness(PlanOptions options) {
  options.witness = false;
  Plan plan = draw_plan(options);
  if (plan.changes_members()) {  // `everything` has drawn that, and with it further nodes
    plan.nodes = plan.founders();
    plan.spares = 0;
    plan.changes.clear();
    std::erase_if(plan.faults, [&](const PlannedFault& fault) {
      return std::max(fault.node.value, fault.peer.value) > plan.nodes ||
             fault.side >> plan.nodes != 0;
    });
  }
  // The seed may have drawn these too.
  plan.zones = plan.logins = false;
  // Their checks expect every node to apply entries.
  plan.knobs.long_work_ms = plan.knobs.catch_up_log_kib = 0;
  plan.witness = plan.reuse = true;
  if (plan.shards > 0) plan.freeze = false;  // that check counts only the nodes with data
  if (options.faults && options.only.empty()) draw_outages_in_turn(plan);
  return plan;
}

std::vector<NodeId> without_witness(const Plan& plan, std::vector<NodeId> nodes) {
  std::erase(nodes, witness_of(plan));
  return nodes;
}

}  // namespace coterie::trial
