// The faults of a run. Each kind draws from a stream of its own, so leaving one out moves no other.
#pragma once

#include <cstdint>

#include "coterie/course/exercise_runner/cluster.h"

namespace coterie::exercise {

// Runs the cluster for four seconds under `faults`. Afterwards all is repaired but the clocks.
void run_with_faults(Cluster& cluster, const Faults& faults, uint64_t seed);

// From all other nodes, both ways, until Cluster::heal().
void cut_off(Cluster& cluster, NodeId node);

}  // namespace coterie::exercise
