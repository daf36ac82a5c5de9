// A client::Stream in an event loop, and its codec. The poller is told of it once, and again only when
// output does not fit: a request costs one send and one recv.
#pragma once

#include <memory>
#include <optional>
#include <span>

#include <netdb.h>

#include "coterie/client/stream.h"
#include "coterie/server/net/loop/poller.h"
#include "coterie/server/tls/context.h"
#include "coterie/tools/load/codec.h"

namespace coterie::load {

struct Endpoint {
  const addrinfo* address = nullptr;
  std::string host;                           // that the server's certificate must name
  std::optional<tls::Context> tls_context{};  // none: plaintext
};

// A failure is Fault::io or as client::tls_error, and after one the connection is to be destroyed.
class Connection {
 public:
  // `poller` outlives it, and calls `on_ready`.
  Connection(world::Poller& poller, world::Watch::Handler on_ready, std::unique_ptr<Codec> codec)
      : socket_(poller, std::move(on_ready)), codec_(std::move(codec)) {}
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  ~Connection() { socket_.release().release(); }  // the stream closes it

  // Begins to connect and to greet. Once, before all else.
  Result<void> open(const Endpoint& endpoint);
  // Reads once, into `buffer`. Empty: nothing was there.
  // REQUIRES: buffer.size() >= client::Stream::buffer_bytes_min
  Result<std::string_view> read(std::span<char> buffer);
  // Sends the codec's output, if there is any. Call it again when the poller reports the connection.
  Result<void> flush();

  Codec& codec() const { return *codec_; }

 private:
  void wait_for_room(bool wanted) { socket_.await({.read = true, .write = wanted}); }

  world::Watch socket_;
  std::unique_ptr<Codec> codec_;
  std::optional<client::Stream> stream_;
  bool shakes_hands_ = true;
  size_t bytes_sent_ = 0;  // of the codec's output
};

}  // namespace coterie::load
