// See dialer.h.
#include "coterie/client/dialer.h"

#include <atomic>
#include <cerrno>
#include <cstring>

#include <fmt/format.h>
#include <netdb.h>
#include <sys/socket.h>

#include "coterie/client/threads.h"
#include "coterie/os/unix_address.h"

namespace coterie::client {

// getaddrinfo() has no time limit, so a name is resolved by a thread, which may outlive the dialer.
struct Dialer::Lookup {
  ~Lookup() {
    if (found != nullptr) freeaddrinfo(found);
  }

  int resolve(const std::string& host, const std::string& port, int flags) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_flags = flags;
    return code = getaddrinfo(host.c_str(), port.c_str(), &hints, &found);
  }

  int code = 0;
  addrinfo* found = nullptr;
  std::optional<UnixAddress> socket;  // instead of `found`
  std::atomic<bool> done = false;
  std::optional<Bell> bell;
};

Dialer::Dialer(const RedisUrl& url, std::optional<tls::Context> context)
    : host_(url.host), port_(std::to_string(url.port)), context_(std::move(context)) {}

Result<void> Dialer::begin_lookup() {
  lookup_ = std::make_shared<Lookup>();
  if (is_socket_path(host_)) lookup_->socket.emplace(host_);
  lookup_->done = lookup_->socket || lookup_->resolve(host_, port_, AI_NUMERICHOST) == 0;
  if (lookup_->done) return {};
  if (!lookup_->bell.emplace().works()) return fail(Fault::io, std::strerror(errno));
  awaited_ = lookup_->bell->awaited();
  COTERIE_TRY(thread, start_quiet_thread([lookup = lookup_, host = host_, port = port_] {
                lookup->resolve(host, port, 0);
                lookup->done = true;
                lookup->bell->ring();
              }));
  thread.detach();
  return {};
}

Result<bool> Dialer::connect() {
  if (!race_)
    race_ =
        std::make_unique<AddressRace>(lookup_->socket ? &lookup_->socket->info() : lookup_->found);
  COTERIE_TRY(socket, race_->advance());
  awaited_ = race_->awaited();
  if (!socket) return false;
  race_.reset();
  stream_.emplace(*socket, lookup_->socket ? std::nullopt : context_, host_);
  awaited_.fd = *socket;
  return true;
}

Result<std::optional<Stream>> Dialer::advance() {
  if (!lookup_) COTERIE_CHECK(begin_lookup());
  if (!lookup_->done) return std::nullopt;
  if (lookup_->code != 0) return fail(Fault::io, gai_strerror(lookup_->code));
  if (!stream_) {
    COTERIE_TRY(connected, connect());
    if (!connected) return std::nullopt;
  }
  COTERIE_TRY(events, stream_->shake_hands());
  if (events == 0) return std::move(stream_);
  awaited_.events = events;
  return std::nullopt;
}

Error Dialer::timed_out() const {
  if (is_resolving()) return {Fault::timed_out, "its name was not resolved in time"};
  if (!stream_) return {Fault::timed_out, "no answer in time"};
  return {Fault::timed_out,
          fmt::format("no answer to the TLS handshake in time{}", maybe_plaintext)};
}

}  // namespace coterie::client
