// See socket.h.
#include "coterie/course/lab_runner/real/socket.h"

#include <array>

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/course/lab_runner/real/system_error.h"
#include "coterie/os/loopback.h"

namespace coterie::real {

namespace {

// On a blocking socket EAGAIN means that its timeout is over.
std::unexpected<Error> socket_error(std::string_view what) {
  if (errno == EAGAIN) errno = ETIMEDOUT;
  return cannot(what);
}

Socket tcp_socket(int descriptor) {
  Socket socket(descriptor);
  const int on = 1;
  setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  socket.set_patience(patience);
  return socket;
}

}  // namespace

Socket& Socket::operator=(Socket&& other) noexcept {
  const int taken = std::exchange(other.descriptor_, -1);
  close();
  descriptor_ = taken;
  return *this;
}

void Socket::close() {
  if (descriptor_ >= 0) ::close(std::exchange(descriptor_, -1));
}

void Socket::finish_sending() const { shutdown(descriptor_, SHUT_WR); }

void Socket::set_patience(Duration how_long) const {
  const timeval limit{how_long.ns / 1'000'000'000, how_long.ns / 1'000 % 1'000'000};
  for (const int option : {SO_RCVTIMEO, SO_SNDTIMEO})
    setsockopt(descriptor_, SOL_SOCKET, option, &limit, sizeof limit);
}

Result<void> Socket::send(std::string_view bytes) const {
  while (!bytes.empty()) {
    const ssize_t sent =
        system_call([&] { return ::send(descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL); });
    if (sent < 0) return socket_error("send");
    bytes.remove_prefix(static_cast<size_t>(sent));
  }
  return {};
}

Result<size_t> Socket::receive_some(std::span<char> buffer) const {
  const ssize_t size =
      system_call([&] { return recv(descriptor_, buffer.data(), buffer.size(), 0); });
  if (size < 0) return socket_error("receive");
  return static_cast<size_t>(size);
}

Result<void> Socket::receive(std::span<char> buffer) const {
  while (!buffer.empty()) {
    COTERIE_TRY(size, receive_some(buffer));
    if (size == 0) return fail(Fault::io, "the peer has closed the connection");
    buffer = buffer.subspan(size);
  }
  return {};
}

Result<Listener> Listener::open() {
  COTERIE_TRY(descriptor, os::listen_on_loopback(0, SOMAXCONN));
  Socket socket = tcp_socket(descriptor);
  fcntl(descriptor, F_SETFL, 0);  // blocking
  sockaddr_in address{};
  socklen_t size = sizeof address;
  if (getsockname(descriptor, reinterpret_cast<sockaddr*>(&address), &size) < 0)
    return cannot("find the port of a socket");
  return Listener(std::move(socket), ntohs(address.sin_port));
}

Result<Socket> Listener::accept() const {
  const int accepted =
      system_call([&] { return accept4(descriptor(), nullptr, nullptr, SOCK_CLOEXEC); });
  if (accepted < 0) return socket_error("accept a connection");
  return tcp_socket(accepted);
}

Result<Socket> Listener::connect() const {
  const int opened = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (opened < 0) return cannot("open a socket");
  Socket socket = tcp_socket(opened);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port_);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  // After a signal the connection is still being made, and the first send() waits for it.
  if (::connect(opened, reinterpret_cast<sockaddr*>(&address), sizeof address) < 0 &&
      errno != EINTR)
    return socket_error("connect");
  return socket;
}

Result<SocketPair> unix_pair() {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) < 0)
    return cannot("open a socket");
  SocketPair pair{Socket(ends[0]), Socket(ends[1])};
  pair.client.set_patience(patience);
  pair.server.set_patience(patience);
  return pair;
}

Result<SocketPair> tcp_pair() {
  COTERIE_TRY(listener, Listener::open());
  COTERIE_TRY(client, listener.connect());
  COTERIE_TRY(server, listener.accept());
  return SocketPair{std::move(client), std::move(server)};
}

}  // namespace coterie::real
