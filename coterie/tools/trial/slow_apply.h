// One node of a trial may apply entries more slowly than they are committed. Its backlog grows, and
// is still there when an election, a restart of the leader or a snapshot comes.
#pragma once

#include "coterie/server/node/control/control_group.h"
#include "coterie/tools/sim/simulation.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

// The options of a node, changed if the plan makes it the slow one. It is slow while faults strike,
// and only as a follower. `simulation` outlives the node.
node::NodeOptions with_slow_apply(node::NodeOptions options, const Plan& plan,
                                  sim::Simulation& simulation);

}  // namespace coterie::trial
