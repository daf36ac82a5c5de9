// See ports.h.
#include "coterie/tools/relay/ports.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <sys/socket.h>
#include <unistd.h>

#include "coterie/os/loopback.h"

namespace coterie::relay {

namespace {

constexpr int64_t first_port = 20'000, last_port = 31'000;
constexpr int tries = 500;
constexpr int listen_backlog = 64;  // connections that were not yet accepted

}  // namespace

Result<Listener> listen_at_any_port() {
  COTERIE_TRY(socket, os::listen_on_loopback(0, listen_backlog));
  sockaddr_in address{};
  socklen_t size = sizeof address;
  ::getsockname(socket, reinterpret_cast<sockaddr*>(&address), &size);
  return Listener{.socket = socket, .port = ntohs(address.sin_port)};
}

Result<Listener> Ports::listen() {
  for (int i = 0; i < tries; ++i) {
    const auto port = static_cast<uint16_t>(random_.between(first_port, last_port));
    if (given_.contains(port)) continue;
    const auto socket = os::listen_on_loopback(port, listen_backlog);
    if (!socket) continue;
    given_.insert(port);
    return Listener{.socket = *socket, .port = port};
  }
  return fail(Fault::io, fmt::format("no port from {} to {} is free", first_port, last_port));
}

Result<uint16_t> Ports::free() {
  COTERIE_TRY(listener, listen());
  ::close(listener.socket);
  return listener.port;
}

}  // namespace coterie::relay
