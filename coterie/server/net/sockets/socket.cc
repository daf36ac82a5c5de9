// See socket.h.
#include "coterie/server/net/sockets/socket.h"

#include <algorithm>
#include <cstring>

#include <arpa/inet.h>
#include <netdb.h>
#include <sys/un.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/server/tls/session.h"

namespace coterie::world {

std::optional<Endpoint> Endpoint::numeric(const HostPort& place) {
  Endpoint endpoint;
  auto& address = endpoint.address_;
  if (::inet_pton(AF_INET, place.host.c_str(), &address.v4.sin_addr) == 1) {
    address.v4.sin_family = AF_INET;
  } else if (::inet_pton(AF_INET6, place.host.c_str(), &address.v6.sin6_addr) == 1) {
    address.v6.sin6_family = AF_INET6;
  } else {
    return std::nullopt;
  }
  endpoint.set_port(place.port);
  return endpoint;
}

Endpoint Endpoint::local_of(int socket) {
  Endpoint endpoint;
  socklen_t size = capacity;
  ::getsockname(socket, endpoint.data(), &size);
  return endpoint;
}

HostPort Endpoint::host_port() const {
  char host[NI_MAXHOST] = "";
  ::getnameinfo(data(), size(), host, sizeof host, nullptr, 0, NI_NUMERICHOST);
  return {host, port()};
}

std::string address_text(int socket, const Endpoint& end) {
  if (!end.is_unix()) return end.host_port().text();
  sockaddr_un address{};
  socklen_t size = sizeof address - 1;
  ::getsockname(socket, reinterpret_cast<sockaddr*>(&address), &size);
  std::string text = address.sun_path;
  // Clients split the lines of CLIENT LIST at spaces.
  std::ranges::replace_if(
      text, [](unsigned char c) { return c <= ' '; }, '_');
  return text + ":0";
}

Descriptor open_socket(const Endpoint& endpoint) {
  return Descriptor(
      ::socket(endpoint.data()->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

int connect_error(int socket) {
  int error = 0;
  socklen_t size = sizeof error;
  return ::getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size) == 0 ? error : errno;
}

std::string Received::reason() const {
  if (!tls_failure.empty()) return tls_failure;
  return error == 0 ? "closed by the peer" : std::strerror(error);
}

Received Received::of(ssize_t result) {
  if (result > 0) return {.bytes = static_cast<size_t>(result)};
  if (result == -EAGAIN) return {};
  return {.ended = true, .error = static_cast<int>(-result)};
}

Received receive_some(int socket, std::span<char> buffer) {
  return Received::of(
      system_call([&] { return ::recv(socket, buffer.data(), buffer.size(), MSG_DONTWAIT); }));
}

Received receive_some(int socket, tls::Session* session, std::span<char> buffer) {
  if (session == nullptr) return receive_some(socket, buffer);
  const tls::Session::Read read = session->read(buffer);
  if (read.error == 0) return {.bytes = read.bytes, .ended = read.ended};
  return {.ended = true, .error = read.error, .tls_failure = session->failure().reason};
}

}  // namespace coterie::world
