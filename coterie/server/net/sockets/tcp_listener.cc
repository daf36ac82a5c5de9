// See tcp_listener.h.
#include "coterie/server/net/sockets/tcp_listener.h"

#include <cerrno>
#include <cstring>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/net/sockets/name_lookup.h"
#include "coterie/server/net/sockets/socket_options.h"

namespace coterie::world {

namespace {

constexpr int accepts_a_turn_max = 128;
constexpr Duration accept_pause = milliseconds(100);
constexpr Duration accept_warning_interval = seconds(10);
constexpr int free_port_attempts = 16;  // to find one that is free on all addresses

bool not_here(int error) { return error == EADDRNOTAVAIL || error == EAFNOSUPPORT; }

// Nothing is kept for a connection that is refused. What it has sent is dropped first: a socket that
// is closed with unread bytes is reset, and some systems then hide our last words.
void turn_away(int socket, std::string_view last_words) {
  ::send(socket, last_words.data(), last_words.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  char unread[4'096];
  receive_some(socket, unread);
}

std::unexpected<Error> cannot_listen(const HostPort& address, std::string_view what, int error) {
  const std::string start = fmt::format("cannot listen for {} at {}: ", what, address.text());
  if (error == EADDRINUSE) {
    // Test fixtures for Redis look for the system's words.
    return fail(Fault::refused, start +
                                    "another process has this port; stop it or choose another port "
                                    "(Address already in use)");
  }
  if (not_here(error))
    return fail(Fault::timed_out, start + "this machine does not have this address, or not yet");
  if (error == EACCES) {
    return fail(Fault::invalid, start +
                                    "ports below 1024 need a privilege "
                                    "(CAP_NET_BIND_SERVICE); choose another port");
  }
  return fail(Fault::invalid, start + std::strerror(error));
}

Result<std::vector<Endpoint>> addresses_of(const HostPort& address, std::string_view what) {
  Result<std::vector<Endpoint>> found = look_up_now(address);
  if (!found) {
    return fail(found.error().fault,
                fmt::format("cannot listen for {} at {}: the name '{}' cannot be resolved, or not "
                            "yet: {}",
                            what, address.text(), address.host, found.error().message));
  }
  if (found->size() > listening_addresses_max) {
    return fail(
        Fault::invalid,
        fmt::format("cannot listen for {} at {}: '{}' has {} addresses, {} at most; write one "
                    "of them, or 0.0.0.0 for all addresses of this machine",
                    what, address.text(), address.host, found->size(), listening_addresses_max));
  }
  return found;
}

}  // namespace

TcpListener::TcpListener(Poller& poller, Timers& timers, std::string what, Log log)
    : poller_(poller), timers_(timers), what_(std::move(what)), log_(std::move(log)) {}

TcpListener::~TcpListener() { close(); }

int TcpListener::listen_at(const Endpoint& endpoint) {
  Descriptor socket = open_socket(endpoint);
  if (!socket.is_open()) return errno;
  const int fd = socket.fd();
  set_socket_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
  // `::` means every address, whatever the system's own setting for it (net.ipv6.bindv6only).
  const bool takes_v4 = endpoint.is_v6_wildcard() && !is_v6_only_;
  if (endpoint.is_v6()) set_socket_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, takes_v4 ? 0 : 1);
  if (::bind(fd, endpoint.data(), endpoint.size()) != 0 || ::listen(fd, SOMAXCONN) != 0)
    return errno;
  return watch_socket(std::move(socket));
}

int TcpListener::watch_socket(Descriptor socket) {
  const int fd = socket.fd();
  auto watch = std::make_unique<Watch>(poller_, [this, fd](Readiness) { accept_from(fd); });
  if (!watch->open(std::move(socket), {})) return errno;
  if (const Endpoint local = Endpoint::local_of(fd); !local.is_unix()) port_ = local.port();
  sockets_.push_back(std::move(watch));
  return 0;
}

Result<void> TcpListener::adopt(std::vector<Descriptor> sockets) {
  for (Descriptor& socket : sockets) {
    if (const int error = watch_socket(std::move(socket)); error != 0)
      return fail(Fault::io, fmt::format("cannot listen for {}: {}", what_, std::strerror(error)));
  }
  return {};
}

std::vector<Descriptor> TcpListener::release() {
  std::vector<Descriptor> sockets;
  sockets.reserve(sockets_.size());
  for (const std::unique_ptr<Watch>& watch : sockets_) sockets.push_back(watch->release());
  close();
  return sockets;
}

// All or nothing, but for addresses that are not here. The first error that counts.
int TcpListener::listen_at_all(const std::vector<Endpoint>& endpoints) {
  int missing = 0;
  for (Endpoint endpoint : endpoints) {
    if (!sockets_.empty()) endpoint.set_port(port_);
    const int error = listen_at(endpoint);
    if (not_here(error)) {
      missing = error;
      if (endpoints.size() > 1)
        log_(LogLevel::warning, fmt::format("does not listen for {} at {}: {}", what_,
                                            endpoint.host_port().host, std::strerror(error)));
    } else if (error != 0) {
      close();
      return error;
    }
  }
  return sockets_.empty() ? missing : 0;
}

Result<void> TcpListener::open(const HostPort& address, bool is_v6_only) {
  is_v6_only_ = is_v6_only;
  COTERIE_TRY(endpoints, addresses_of(address, what_));
  int error = 0;
  for (int attempt = 0; attempt < free_port_attempts; ++attempt) {
    error = listen_at_all(endpoints);
    // A port that is free on one address may be taken on another: the system chooses again.
    if (address.port != 0 || error != EADDRINUSE) break;
    COTERIE_COVERAGE_MARK("a free port is not free on all addresses");
  }
  if (not_here(error) && !is_v6_only && endpoints.size() == 1 && endpoints.front().is_v6_wildcard())
    error = listen_at(*Endpoint::numeric({"0.0.0.0", address.port}));
  if (error != 0) return cannot_listen(address, what_, error);
  return {};
}

void TcpListener::accept(OnAccepted on_accepted) {
  on_accepted_ = std::move(on_accepted);
  await_connections(true);
}

void TcpListener::hold(bool held) {
  if (std::exchange(held_, held) != held) await_connections(true);
}

void TcpListener::await_connections(bool awaited) {
  for (const std::unique_ptr<Watch>& socket : sockets_) socket->await({.read = awaited && !held_});
}

void TcpListener::accept_from(int socket) {
  for (int i = 0; i < accepts_a_turn_max && !sockets_.empty() && !held_; ++i) {
    Endpoint remote;
    socklen_t size = Endpoint::capacity;
    Descriptor accepted(::accept4(socket, remote.data(), &size, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (accepted.is_open()) {
      const auto refusal = filter_ ? filter_(address_text(accepted.fd(), remote)) : std::nullopt;
      if (refusal) {
        turn_away(accepted.fd(), *refusal);
      } else {
        on_accepted_(std::move(accepted), remote);
      }
    } else if (errno == EAGAIN) {
      return;
    } else if (errno != ECONNABORTED && errno != EPROTO && errno != EINTR) {
      return pause(errno);
    }
  }
}

void TcpListener::pause(int error) {
  COTERIE_COVERAGE_MARK("a connection cannot be accepted");
  const Instant now = monotonic_now();
  if (now >= complain_at_) {
    complain_at_ = now + accept_warning_interval;
    log_(LogLevel::warning, fmt::format("cannot accept connections of {}, they wait: {}", what_,
                                        std::strerror(error)));
  }
  await_connections(false);
  timers_.cancel(pause_);
  pause_ = timers_.at(now + accept_pause, [this] { await_connections(true); });
}

void TcpListener::close() {
  timers_.cancel(pause_);
  sockets_.clear();
}

}  // namespace coterie::world
