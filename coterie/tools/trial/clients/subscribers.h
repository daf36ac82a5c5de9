// Compares the replicated counts of subscribers, from which PUBLISH answers, with the subscriptions
// that the nodes really have. They agree whenever a cluster has come to rest.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "coterie/tools/sim/simulation.h"

namespace coterie::trial {

// The first difference, in words. Nodes that do not run, or whose feature level has no such counts,
// are left out.
std::optional<std::string> miscounted_subscribers(sim::Simulation& simulation,
                                                  const std::vector<NodeId>& nodes);

}  // namespace coterie::trial
