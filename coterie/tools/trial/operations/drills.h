// The last part of some trials: emergencies that are staged on the healed cluster. They rewrite files and
// histories, so the checks of the logs do not follow them. After each, every node must serve the keys that were
// written before it, and give higher fencing tokens.
//
//   Plan::self_repair   Files of a running node are damaged, and must be replaced before the node restarts.
//                       Then one link of the leader stays broken.
//   Plan::absence       A node with blocked clients is cut off until its sessions are closed.
//   Plan::recovery      A group loses all replicas but one, and goes on as after `coterie recover`. In a sharded
//                       cluster, that replica has missed the move of a slot.
//   Plan::clock_error   All clocks are ahead, and are corrected while clients set deadlines. Log time must follow,
//                       and no key may go early. Not in a run with steps of clocks.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <string>

#include "coterie/tools/trial/cluster/group_replicas.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

inline bool corrects_clocks(const Plan& plan) {
  return plan.clock_error &&
         std::ranges::count(plan.faults, FaultKind::step, &PlannedFault::kind) == 0;
}

// Nothing is staged with a witness, with changes of members, or with fewer than three nodes.
inline bool has_drills(const Plan& plan) {
  return (plan.self_repair || plan.absence || plan.recovery || plan.clock_error) && !plan.witness &&
         !plan.changes_members() && plan.nodes >= 3;
}

// Returns what went wrong. The simulation must not go on afterwards. `narrate` is called as time passes.
// REQUIRES: has_drills(plan), the cluster is at rest, and no fault lasts
std::optional<std::string> run_drills(sim::Simulation& simulation, const Plan& plan,
                                      const GroupReplicas& groups,
                                      const std::function<void()>& narrate);

}  // namespace coterie::trial
