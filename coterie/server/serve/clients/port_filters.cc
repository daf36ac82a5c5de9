// See port_filters.h.
#include "coterie/server/serve/clients/port_filters.h"

#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/host.h"
#include "coterie/server/connection/access/tenants.h"
#include "coterie/server/connection/statistics/measurements.h"
#include "coterie/server/http/http_server.h"
#include "coterie/server/serve/clients/client_listener.h"

namespace coterie::server {

namespace {

// A TLS record with the fatal alert access_denied (RFC 8446, 5.1 and 6).
constexpr std::string_view access_denied_alert{"\x15\x03\x03\x00\x02\x02\x31", 7};

}  // namespace

void PortFilters::attach(Tenants& tenants, Counters& counters, ClientListener& clients,
                         http::HttpServer* http) {
  tenants_ = &tenants;
  const bool tls = options_.tls_port != nullptr;
  clients.set_filter(of_clients(counters, tls));
  if (http != nullptr) http->set_filter(of_http(tls));
}

world::ConnectionFilter PortFilters::of_clients(Counters& counters, bool tls) {
  return [this, &counters, tls](const std::string& remote) -> std::optional<std::string> {
    const std::string error = tenants_->connection_refusal(remote);
    if (error.empty()) return {};
    ++counters.connections_rejected;
    return tls && !is_socket_path(remote) ? std::string(access_denied_alert)
                                          : fmt::format("-{}\r\n", error);
  };
}

world::ConnectionFilter PortFilters::of_http(bool tls) {
  constexpr std::string_view why = "your address is not in this node's allow-http list\n";
  const std::string forbidden = fmt::format(
      "HTTP/1.1 403 Forbidden\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: "
      "{}\r\nConnection: close\r\n\r\n{}",
      why.size(), why);
  return by_list(options_.allowed_http, "allow-http",
                 tls ? std::string(access_denied_alert) : forbidden);
}

// Any answer that a peer understands would name this node.
world::ConnectionFilter PortFilters::peers() {
  return by_list(options_.allowed_peers, "allow-peers", "");
}

world::ConnectionFilter PortFilters::by_list(const AllowList& list, const char* setting,
                                             std::string answer) {
  if (list.empty()) return {};
  return [this, &list, setting,
          words = std::move(answer)](const std::string& remote) -> std::optional<std::string> {
    if (list.allows_remote(remote)) return {};
    if (tenants_ != nullptr) tenants_->note_not_allowed(remote, setting);
    return words;
  };
}

}  // namespace coterie::server
