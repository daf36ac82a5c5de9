// The clients of a BareCluster must be unable to tell it from its twin, which is one unsharded state.
//
// In each round, a few clients send a few requests at one log time, while slots move and faults strike. When the
// cluster is quiet again, some order of these requests must make the twin give the same replies, hold the same keys
// and cause the same keyspace events. That order keeps those of real time and of pipelines (Herlihy and Wing 1990,
// "Linearizability"). A refused request has no place in it, and one with an unknown outcome may have none.
//
// In the end all moves must be completed. Then a group is lost, and only its keys may be missing.
#pragma once

#include <optional>
#include <string>

#include "coterie/tools/workload/data_shape.h"

namespace coterie::trial {

// Returns what is wrong.
std::optional<std::string> compare_with_twin(uint64_t seed, uint64_t rounds,
                                             const workload::DataShape& shape);

}  // namespace coterie::trial
