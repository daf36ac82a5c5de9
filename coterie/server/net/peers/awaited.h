// Tells a node at once that a member on the same machine is dialling its peer address, even if it does
// not listen there. The sign is a name in the abstract namespace of Unix sockets (unix(7)), which has the
// same reach as loopback, and ends with its process. It carries no data, and proves nothing.
#pragma once

#include <cstdint>

#include "coterie/base/ids.h"
#include "coterie/server/net/sockets/socket.h"

namespace coterie::world {

// For as long as the result is open. It is not if another process has the sign.
Descriptor mark_as_awaited(NodeId node, uint16_t peer_port);
bool is_awaited(NodeId node, uint16_t peer_port);

}  // namespace coterie::world
