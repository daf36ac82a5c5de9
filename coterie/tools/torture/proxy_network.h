// A network on loopback whose links run through the fault proxy: one node reaches another at a port
// that is theirs alone. It needs no privileges.
#pragma once

#include <memory>

#include "coterie/tools/torture/network.h"

namespace coterie::torture {

// Fault::io: too few ports are free.
Result<std::unique_ptr<Network>> make_proxy_network(uint64_t nodes, uint64_t seed);

}  // namespace coterie::torture
