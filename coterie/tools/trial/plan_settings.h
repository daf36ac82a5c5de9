// Converts the knobs of a plan to the options of the simulated world, of each node, of its
// connections, and of the checkers.
#pragma once

#include "coterie/server/connection/context/settings.h"
#include "coterie/server/node/control/control_group.h"
#include "coterie/tools/checker/check_history.h"
#include "coterie/tools/sim/options.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

sim::SimOptions simulation_options(const Plan& plan);
node::NodeOptions node_options(const Plan& plan, NodeId node);
server::ConnectionLimits connection_limits(const Plan& plan);
checker::Bounds checker_bounds(const Plan& plan);

}  // namespace coterie::trial
