// Where a node listens for clients. The same limits and allow list hold at all these places.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "coterie/server/net/sockets/address.h"

namespace coterie::server {

struct ClientAddresses {
  // The first one is announced. Port 0 takes a free one, which the others with port 0 share.
  std::vector<world::ListenAddress> tcp{};
  // Further ports on the same hosts. None: it is closed.
  std::optional<uint16_t> cluster_port{};     // for clients that route by slot; 0: a free one
  std::optional<uint16_t> plaintext_port{};   // without TLS, although the others have it
  std::optional<world::UnixSocket> socket{};  // never with TLS

  // Without a host if the node has only a socket.
  world::HostPort first() const { return tcp.empty() ? world::HostPort() : tcp.front().place; }
};

}  // namespace coterie::server
