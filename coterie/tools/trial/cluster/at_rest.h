// Comparisons of the replicas of an idle cluster. REQUIRES of both: all these nodes run, and have
// applied the same entries.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/tools/sim/simulation.h"

namespace coterie::trial {

// Walks over the states. REQUIRES: none is a witness
std::optional<std::string> differing_states(sim::Simulation& simulation,
                                            const std::vector<NodeId>& nodes);
// Whether the witness, if it is not 0, has other users or settings than a node with data.
std::optional<std::string> outdated_witness(sim::Simulation& simulation, NodeId witness,
                                            NodeId other);

}  // namespace coterie::trial
