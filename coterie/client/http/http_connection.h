// Small HTTP/1.1 requests, one after the other on one blocking connection: as much of HTTP as health
// checks and test drivers need. Unlike libcurl, it adds no shared library to the programs that use it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/client/stream.h"

namespace coterie::client {

struct HttpRequest {
  std::string_view method = "GET";
  std::string_view path = "/";
  std::string_view host = {};     // empty: the address of the server
  std::string_view headers = {};  // further ones, each ending with CR LF
  std::string_view body = {};
};

struct HttpStatus {
  int code = 0;      // 0: the server does not speak HTTP/1
  std::string line;  // as far as it has come
};

struct HttpAnswer {
  int status = 0;
  std::string body;
  bool keeps_alive = false;  // the connection can be used for another request
};

inline constexpr size_t http_head_bytes_max = 16u << 10, http_body_bytes_max = 4u << 20;

// The answer with which `bytes` begin. None: more must come. The server must say how long a body is,
// or send it in chunks. Fault::corrupt: they are no such answer, or beyond a limit.
Result<std::optional<HttpAnswer>> parse_http_answer(std::string_view bytes);

// Deadlines are on the clock of Stream::now(). Errors are those of a Stream, unless stated otherwise.
class HttpConnection {
 public:
  using Stopping = std::function<bool()>;

  // Only its host, port and TLS settings are used.
  explicit HttpConnection(RedisUrl server) : server_(std::move(server)) {}

  // Fault::io: not connected, nothing was sent. Fault::outcome_unknown: sent, and no whole answer
  // came within `patience`, or before `stopping` said true. The connection is closed then.
  Result<HttpAnswer> exchange(const HttpRequest& request, Duration patience,
                              const Stopping& stopping);

  // The same in steps. The others require that this one has succeeded.
  Result<void> connect(Duration patience);
  Result<void> send(const HttpRequest& request, Instant deadline);
  // Waits only for the code, so it works with any server. receive() or drain() may follow.
  Result<HttpStatus> receive_status(Instant deadline);
  // Fault::corrupt as from parse_http_answer(). Call connect() again before the next request.
  Result<HttpAnswer> receive(Instant deadline, const Stopping& stopping = {});
  // Reads until the server closes the connection, which spares it a reset in its log.
  void drain(Instant deadline);

 private:
  Result<void> read_more(Instant deadline);

  RedisUrl server_;
  std::optional<Stream> stream_;
  std::string unparsed_;
};

}  // namespace coterie::client
