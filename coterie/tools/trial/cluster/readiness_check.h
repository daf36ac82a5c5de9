// What a node tells a load balancer at /readyz, in a run with Plan::upkeep. In the healed cluster every node
// must become ready. In some runs one node is then cut off: it must stop being ready, and be ready again when its
// links return.
#pragma once

#include <vector>

#include "coterie/tools/trial/cluster/faulty_minority.h"

namespace coterie::trial {

// `serving`: the members that take clients. False: the trial has failed. REQUIRES: no fault lasts
bool check_readiness(sim::Simulation& simulation, const Plan& plan, const GroupReplicas& groups,
                     const std::vector<NodeId>& serving, const FaultyMinority::Await& await);

}  // namespace coterie::trial
