// TLS on a node's ports (docs/secure/tls.md): what the client and HTTP listeners need for it, the reloading
// of all certificates, and what INFO and CONFIG GET show. Without TLS it does nothing.
#pragma once

#include <optional>
#include <string>

#include "coterie/server/http/http_server.h"
#include "coterie/server/net/credentials_watch.h"
#include "coterie/server/net/sockets/descriptors.h"
#include "coterie/server/net/sockets/tls_acceptor.h"
#include "coterie/server/serve/options/serve_options.h"

namespace coterie::server {

class NodeAudit;

class TlsPorts {
 public:
  // `world` outlives it, and it outlives the listeners.
  TlsPorts(world::NetWorld& world, const ServeOptions& options,
           const world::DescriptorShares& shares);

  // Null: the port speaks plaintext.
  world::TlsPort* clients() { return clients_ ? &*clients_ : nullptr; }
  world::TlsPort* http() { return http_ ? &*http_ : nullptr; }
  // Where client certificates are required, only the health checks are answered without one: the
  // probes of Kubernetes and of many load balancers cannot send any.
  http::HttpHandler guarded(http::HttpHandler pages) const;

  void record_reloads(NodeAudit& audit);  // which outlives the last turn

  std::string info() const;  // lines
  void add_parameters(ConfigTable& table) const;

 private:
  std::optional<world::TlsPort> clients_;
  std::optional<world::TlsPort> http_;
  std::optional<world::CredentialsWatch> watch_;
  std::optional<world::CredentialsWatch> peers_watch_;
};

}  // namespace coterie::server
