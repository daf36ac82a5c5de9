// The listening sockets of a node's clients. They are opened apart from ClientListener, because a
// stand-in has them before it has a node (loading_port.h).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/net/sockets/socket_file.h"
#include "coterie/server/net/sockets/tcp_listener.h"
#include "coterie/server/serve/options/client_addresses.h"

namespace coterie::server {

// The ports that were really taken. 0: there is none.
struct ClientPorts {
  uint16_t first = 0;
  uint16_t cluster = 0;
  std::optional<uint16_t> plaintext{};  // as in ClientAddresses
};

struct ClientSockets {
  ClientPorts ports;
  std::vector<world::Descriptor> listening;  // connections wait in the kernel's queue
  std::unique_ptr<world::SocketFile> file;   // null: there is no Unix socket
};

// Errors as TcpListener::open.
Result<ClientSockets> open_client_sockets(const ClientAddresses& addresses,
                                          const world::TcpListener::Log& log);

}  // namespace coterie::server
