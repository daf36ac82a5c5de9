// The algorithms that have an adapter. Their timeouts are longer than in the labs, so that a busy
// machine is not taken for a crash.
#pragma once

#include <string_view>
#include <vector>

#include "coterie/course/algorithm_runner/participant.h"

namespace coterie::algorithm_runner {

const std::vector<Algorithm>& all_algorithms();
// Fault::invalid suggests a similar name.
Result<const Algorithm*> find_algorithm(std::string_view name);

// One for each source file.
std::vector<Algorithm> consensus_algorithms();
std::vector<Algorithm> byzantine_algorithms();
std::vector<Algorithm> coordination_algorithms();
std::vector<Algorithm> swarm_algorithms();
std::vector<Algorithm> gossip_algorithms();

}  // namespace coterie::algorithm_runner
