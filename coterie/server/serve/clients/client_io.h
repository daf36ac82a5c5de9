// Makes the receives and the sends of a turn for client_listener.cc: in batches if there is io_uring,
// otherwise one by one.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "coterie/server/net/sockets/socket_batch.h"
#include "coterie/server/serve/clients/client_connection.h"

namespace coterie::server {

class ClientIo {
 public:
  using Connections = std::span<ClientConnection* const>;

  explicit ClientIo(const ClientLimits& limits) : limits_(limits) {}
  // The lack of io_uring is only a line in the log.
  void start(world::World& world);

  // Receives for the first few of `due`, and returns how many. Their bytes last until the next call.
  size_t receive(Connections due);
  // For all of `due`, which have unsent bytes.
  void send(Connections due);

 private:
  void run_batch(world::SocketBatch::Direction direction);

  const ClientLimits limits_;
  world::SocketBatch batch_;
  size_t group_max_ = 1;  // connections that receive at once, each into its part of the buffer
  std::unique_ptr<char[]> receive_buffer_;
  std::vector<char> send_buffer_;
  std::vector<world::SocketBatch::Call> calls_;
  std::vector<ClientConnection*> callers_;  // one for each call
};

}  // namespace coterie::server
