// A small HTTP/1.1 server in the node's loop, for health checks, status and metrics: GET and HEAD,
// short answers. It is no web server: requests with a body are refused, and the limits are tight.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/server/net/net_world.h"
#include "coterie/server/net/sockets/socket.h"

namespace coterie::world {
struct TlsPort;
}

namespace coterie::http {

class HttpJob;

struct HttpReply {
  unsigned status = 200;
  std::string body = {};
  std::string content_type = "text/plain; charset=utf-8";
  std::string headers = {};           // further ones, each with its CR LF
  std::shared_ptr<HttpJob> job = {};  // if there is one, it makes the reply, and the rest is unused
};

// Work on a reply that takes more than one turn. The server destroys it when the client leaves, which
// must end the work. It must also limit its own time.
class HttpJob {
 public:
  virtual ~HttpJob() = default;
  // Calls `done` once, and not from within this call.
  virtual void start(std::function<void(const HttpReply&)> done) = 0;
};

// Valid during the call of the handler.
struct HttpRequest {
  std::string_view method = {};
  std::string_view path = {};  // without the query
  bool tls = false;
  bool certified = false;  // the client has sent a valid certificate
  // The user that this certificate names (--tls-auth-clients-user). Empty: none.
  std::string_view certificate_user = {};
  std::string_view authorization = {};  // the value of that header
  std::string_view remote = {};         // address:port
  std::string_view host = {};           // the value of that header
  std::string_view query = {};          // what follows the question mark; see query.h
  // It has the header X-Requested-With, which browsers let no page of another origin send.
  bool is_from_script = false;
  bool is_forwarded = false;  // it has a header with which proxies name their client
};

// Called in the loop's thread.
using HttpHandler = std::function<HttpReply(const HttpRequest& request)>;

struct HttpLimits {
  size_t connections_max = 64;  // beyond: the oldest idle one is closed, or this one if none is
  uint32_t request_bytes_max = 8u << 10;   // line and headers; 431 beyond
  Duration idle_max = seconds(30);         // between two requests of a connection
  Duration request_time_max = seconds(5);  // to send a request, and to take the answer
  bool keeps_alive = true;                 // false: one request a connection
};

// Where a server runs. `poller` and `timers` outlive it.
struct HttpLoop {
  world::Poller& poller;
  world::Timers& timers;
  std::function<void(world::LogLevel, std::string)> log;
};
HttpLoop loop_of(world::NetWorld& world);

class HttpServer {
 public:
  // `address` as host:port; port 0 takes a free one. Errors as
  // TcpListener::open. With `tls`, which outlives it too, it speaks HTTPS. A client without a
  // certificate is not refused, even if `tls` requires one: that is left to the handler.
  // `sockets`, if there are any, come from release_sockets() and take the place of `address`.
  static Result<std::unique_ptr<HttpServer>> open(HttpLoop loop, const std::string& address,
                                                  HttpLimits limits, HttpHandler handler,
                                                  world::TlsPort* tls = nullptr,
                                                  std::vector<world::Descriptor> sockets = {});
  ~HttpServer();  // closes all connections; not from within the handler

  uint16_t port() const;
  void set_filter(world::ConnectionFilter filter);  // see TcpListener
  // It accepts no more connections: they wait for the server that gets these sockets.
  std::vector<world::Descriptor> release_sockets();
  bool has_connections() const;  // including those in their TLS handshake

 private:
  class Impl;
  explicit HttpServer(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace coterie::http
