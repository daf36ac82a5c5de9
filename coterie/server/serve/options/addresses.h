// Settles where a node listens for its peers and what it announces to clients, as far as that takes
// the name service and the routing table. See docs/reference/configuration.md, "Addresses".
#pragma once

#include <string>
#include <vector>

#include "coterie/server/serve/options/serve_options.h"

namespace coterie::server {

// Fills in `peer_listen` if the node has peers, and replaces a wildcard in the announced addresses
// of such a node. A single node keeps it: each client is told the address that it has connected to
// (client/topology.h). Returns warnings for the log.
std::vector<std::string> settle_addresses(ServeOptions& options);

}  // namespace coterie::server
