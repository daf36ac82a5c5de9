// Faults that strike at the moments which the workload names, such as right after an acknowledged
// release. Random faults seldom hit such a moment, so a mistake would show on few seeds.
#pragma once

#include <cstdint>

#include "coterie/course/exercise_runner/clients.h"
#include "coterie/course/exercise_runner/cluster.h"
#include "coterie/course/exercise_runner/workload.h"

namespace coterie::exercise {

// Goes through Workload::aims() in order. It skips an aim whose kind is not among `faults`, or
// whose moment does not come soon. Afterwards all nodes run and no link is cut.
// REQUIRES: the clients have been started.
void run_aimed_faults(Cluster& cluster, const Clients& clients, const Workload& workload,
                      const Faults& faults, uint64_t seed);

}  // namespace coterie::exercise
