// See awaited.h.
#include "coterie/server/net/peers/awaited.h"

#include <cstddef>
#include <string>

#include <fmt/format.h>
#include <sys/un.h>

namespace coterie::world {

namespace {

// `call`: bind or connect.
template <class Call>
Descriptor socket_for_sign(NodeId node, uint16_t peer_port, Call call) {
  union {
    sockaddr_un local;
    sockaddr any;
  } address{};
  address.local.sun_family = AF_UNIX;
  const std::string name = fmt::format("coterie/awaited/{}/{}", node, peer_port);
  const size_t size_bytes =
      offsetof(sockaddr_un, sun_path) + 1 + name.copy(&address.local.sun_path[1], name.size());
  Descriptor socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (call(socket.fd(), &address.any, static_cast<socklen_t>(size_bytes)) != 0) socket.reset();
  return socket;
}

}  // namespace

Descriptor mark_as_awaited(NodeId node, uint16_t peer_port) {
  return socket_for_sign(node, peer_port, ::bind);
}

bool is_awaited(NodeId node, uint16_t peer_port) {
  return socket_for_sign(node, peer_port, ::connect).is_open();
}

}  // namespace coterie::world
