// TCP sockets that never block, and their addresses.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <utility>

#include <netinet/in.h>
#include <sys/socket.h>

#include "coterie/os/descriptor.h"
#include "coterie/server/net/sockets/address.h"

namespace coterie::tls {
class Session;
}

namespace coterie::world {

using os::Descriptor;

// An IPv4 or IPv6 address with a port, as the kernel takes it.
class Endpoint {
 public:
  // None when the host is a name.
  static std::optional<Endpoint> numeric(const HostPort& place);
  static Endpoint local_of(int socket);

  HostPort host_port() const;
  uint16_t port() const { return ntohs(is_v6() ? address_.v6.sin6_port : address_.v4.sin_port); }
  void set_port(uint16_t port) {
    (is_v6() ? address_.v6.sin6_port : address_.v4.sin_port) = htons(port);
  }
  // An end of a Unix socket, of which it holds nothing more.
  bool is_unix() const { return address_.any.sa_family == AF_UNIX; }
  bool is_v6() const { return address_.any.sa_family == AF_INET6; }
  bool is_v6_wildcard() const { return is_v6() && IN6_IS_ADDR_UNSPECIFIED(&address_.v6.sin6_addr); }
  bool operator==(const Endpoint& other) const { return host_port() == other.host_port(); }

  static constexpr socklen_t capacity = sizeof(sockaddr_in6);  // of data()
  sockaddr* data() { return &address_.any; }
  const sockaddr* data() const { return &address_.any; }
  socklen_t size() const { return is_v6() ? sizeof(sockaddr_in6) : sizeof(sockaddr_in); }

 private:
  union {
    sockaddr_in6 v6;
    sockaddr_in v4;
    sockaddr any;
  } address_{};
};

// An end of an accepted socket, as "10.0.0.1:50412". Both ends of a Unix socket are "PATH:0".
std::string address_text(int socket, const Endpoint& end);

// A socket of the endpoint's family. When it is not open, errno says why.
Descriptor open_socket(const Endpoint& endpoint);
// The outcome of a connect() once the socket is writable: 0, or an errno.
int connect_error(int socket);

struct Received {
  size_t bytes = 0;              // 0 and not ended: nothing was there
  bool ended = false;            // nothing more will come
  int error = 0;                 // the errno that ended it; 0: the other side has closed
  std::string tls_failure = {};  // with an error of a TLS session: its reason

  std::string reason() const;          // of the end
  static Received of(ssize_t result);  // of recv(): a count, or the negated errno
};

// One system call. REQUIRES: !buffer.empty()
Received receive_some(int socket, std::span<char> buffer);
// The same through the socket's TLS session, or without one if `session` is null. For a small
// buffer, see Session::has_buffered_input().
Received receive_some(int socket, tls::Session* session, std::span<char> buffer);

}  // namespace coterie::world
