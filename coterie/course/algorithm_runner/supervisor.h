// Runs all nodes of a group as child processes, shows their events, and passes typed commands on. It
// takes no part in the algorithm, and restarts a node only when it is told to.
#pragma once

#include <string>
#include <vector>

#include "coterie/course/algorithm_runner/setup.h"

namespace coterie::algorithm_runner {

// Runs until `quit` or a signal, and leaves no child behind. A node is this program, started with
// `node_arguments` and its folder. Fault::refused: a node failed in its first run.
// REQUIRES: the group was prepared in `dir`
Result<void> supervise(const Plan& plan, const std::string& dir,
                       const std::vector<std::string>& node_arguments);

}  // namespace coterie::algorithm_runner
