// Derives the options of a node's world and of its replicas from those of the process.
#pragma once

#include <cstdint>

#include "coterie/server/host/node.h"
#include "coterie/server/net/options/net_options.h"
#include "coterie/server/net/sockets/descriptors.h"
#include "coterie/server/serve/options/serve_options.h"

namespace coterie::server {

world::NetOptions net_options(const ServeOptions& options, const world::DescriptorShares& shares);
node::NodeOptions node_options(const ServeOptions& options, uint64_t entropy);

}  // namespace coterie::server
