// The last check of some sharded runs: a group that has lost its majority does not stop the others, and
// errors name it.
#pragma once

#include "coterie/tools/trial/cluster/group_replicas.h"
#include "coterie/tools/trial/shards/talk.h"

namespace coterie::trial {

// Stops nodes of a cluster that is at rest, and has `talk` ask the others. The check is passed when
// `talk` is done again. False: no group with keys can lose its majority while the control group keeps its own.
bool stop_a_majority(sim::Simulation& simulation, const GroupReplicas& groups, Talk& talk);

}  // namespace coterie::trial
