// Finds the long work that a node is doing, for the console (monitor/tasks.h).
#pragma once

#include <vector>

#include "coterie/server/host/node.h"
#include "coterie/server/monitor/tasks.h"

namespace coterie::server {

class Services;

// At most monitor::tasks_max. It visits all clients, and all slots for each index that is being built.
std::vector<monitor::Task> tasks_of(const node::Node& node, const Services& services);

}  // namespace coterie::server
