// One node of an algorithm as a real process, on the server's event loop and peer links. At the end
// of each turn it syncs the participant's records, and only then sends messages and prints events.
#pragma once

#include <map>
#include <string>

#include "coterie/course/algorithm_runner/setup.h"

namespace coterie::algorithm_runner {

// Runs until SIGTERM or SIGINT. Commands come from standard input, and events go to standard output.
// With `trace`, each message that arrives is an event. `routes`: see world::NetOptions.
// REQUIRES: `setup` was read from `folder`
Result<void> run_node(const Algorithm& algorithm, const Setup& setup, const std::string& folder,
                      bool trace, const std::map<NodeId, std::string>& routes);

}  // namespace coterie::algorithm_runner
