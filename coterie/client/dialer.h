// Opens a Stream without ever blocking: it resolves the name, races its addresses, and shakes
// hands for TLS. One thread uses a dialer at a time.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include <poll.h>

#include "coterie/base/result.h"
#include "coterie/client/address_race.h"
#include "coterie/client/stream.h"
#include "coterie/server/tls/context.h"

namespace coterie::client {

class Dialer {
 public:
  // Without a context, and on a Unix socket, the stream is plaintext.
  Dialer(const RedisUrl& url, std::optional<tls::Context> context);

  // The stream, or none: wait for awaited() and call it again. Errors as Stream::connect.
  // REQUIRES: it has returned neither a stream nor an error before
  Result<std::optional<Stream>> advance();
  pollfd awaited() const { return awaited_; }
  // For a caller who will wait no longer.
  Error timed_out() const;
  bool is_resolving() const { return !race_ && !stream_; }

 private:
  struct Lookup;

  Result<void> begin_lookup();
  // False: it is still connecting.
  Result<bool> connect();

  std::string host_, port_;
  std::optional<tls::Context> context_;
  std::shared_ptr<Lookup> lookup_;
  std::unique_ptr<AddressRace> race_;
  std::optional<Stream> stream_;
  pollfd awaited_{.fd = -1, .events = 0, .revents = 0};
};

}  // namespace coterie::client
