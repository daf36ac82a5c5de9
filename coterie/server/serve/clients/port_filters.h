// The checks that a new connection passes on each port before anything is read from it, and so before
// any TLS handshake (docs/secure/quotas.md). A client that is refused is told why in its port's protocol.
#pragma once

#include "coterie/server/net/sockets/address.h"
#include "coterie/server/serve/options/serve_options.h"

namespace coterie::http {
class HttpServer;
}

namespace coterie::server {

class ClientListener;
class Tenants;
struct Counters;

class PortFilters {
 public:
  // `options` outlives it, and it outlives the use of its filters.
  explicit PortFilters(const ServeOptions& options) : options_(options) {}

  world::ConnectionFilter peers();  // empty: all pass
  // Until attach() it counts and logs nothing, and may be called in any thread.
  world::ConnectionFilter of_http(bool tls);
  // Before the first connection to any port. `http` may be null.
  void attach(Tenants& tenants, Counters& counters, ClientListener& clients,
              http::HttpServer* http);

 private:
  world::ConnectionFilter of_clients(Counters& counters, bool tls);
  world::ConnectionFilter by_list(const AllowList& list, const char* setting, std::string answer);

  const ServeOptions& options_;
  Tenants* tenants_ = nullptr;
};

}  // namespace coterie::server
