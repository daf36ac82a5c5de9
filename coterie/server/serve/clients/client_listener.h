// Accepts clients and carries bytes between their sockets and their streams (byte_stream.h): at
// most one receive and one send a connection a turn, whatever number of requests and replies they
// hold, since system calls are the largest part of what a request costs. The receive buffer is
// shared: an idle client has none.
//
// Its stream says when a client is not to be read, and when it has let too much pile up and is cut
// off.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/server/connection/clients/byte_stream.h"
#include "coterie/server/net/net_world.h"
#include "coterie/server/serve/clients/client_sockets.h"

namespace coterie::world {
struct TlsPort;
}

namespace coterie::server {

struct ClientLimits {
  size_t clients_max = 10'000;
  size_t read_bytes_max = 64u << 10;  // a connection a turn
  // A turn; what is left is handed over in the next one
  Duration hand_over_time_max = milliseconds(4);
  // What is sent in a turn: so much to each connection, or, to those that have more, an equal part
  // of send_bytes_shared if that is larger.
  size_t send_bytes_each = 64u << 10;
  size_t send_bytes_shared = 2u << 20;
  // For a stream to end, and its last output to leave: so long without a byte that the client
  // takes.
  Duration linger = seconds(15);
  Duration search_linger = seconds(1);  // a search works all that time, and its client may be gone
  Duration drain = seconds(1);          // for a client to read our last words and close
  size_t draining_max = 256;            // beyond: closed at once
  bool io_uring = true;                 // batch the system calls where the kernel allows it
};

struct ClientCounts {
  size_t connected = 0;
  uint64_t accepted = 0;
  uint64_t refused = 0;  // for there were clients_max
  uint64_t cut_off = 0;  // too much waited for it, or it lingered for too long
  uint64_t bytes_in = 0;
  uint64_t bytes_out = 0;
};

class ClientListener {
 public:
  // `world` outlives the listener. With `tls`, which outlives it too, a
  // connection gets its stream after the handshake.
  // REQUIRES: with `tls`, read_bytes_max >= tls::Session::ample_buffer_bytes
  ClientListener(world::NetWorld& world, const ClientPorts& ports, ClientLimits limits,
                 StreamFactory factory, world::TlsPort* tls = nullptr);
  // Closes all connections; every stream gets on_disconnect(). Not from within a call of a stream
  // or a turn hook.
  ~ClientListener();

  // Begins to accept clients. Errors as TcpListener::adopt. REQUIRES: they have the constructor's ports
  Result<void> accept_at(ClientSockets sockets);

  uint16_t port() const;          // of the first address; 0: there is none
  uint16_t cluster_port() const;  // 0: there is none
  ClientCounts counts() const;
  void stop_accepting();
  void set_filter(world::ConnectionFilter filter);  // see TcpListener
  // Both as in socket_budget.h, between turns. The second returns how many clients it has closed.
  void set_socket_budget(uint64_t bytes);
  size_t tighten_sockets(bool may_close);
  // All that the streams have put out so far has been given to the clients' sockets: for a clean
  // end, after which the listener is destroyed.
  bool all_sent() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace coterie::server
