// On loopback the kernel knows who owns the other end of a connection (sock_diag(7)). A process of the
// node's own account can read its data directory, so it needs no secret to be a peer.
#pragma once

#include <cstdint>

namespace coterie::world {

enum class LocalOwner : uint8_t {
  this_account,
  other_account,
  nobody,   // that end is on another machine, has been closed, or has not been accepted yet
  unknown,  // the kernel does not tell
};

// Does not block. REQUIRES: `socket` is a TCP socket that has been connected
LocalOwner owner_of_other_end(int socket);

}  // namespace coterie::world
