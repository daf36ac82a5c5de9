// See relay.h.
#include "coterie/tools/relay/relay.h"

#include <fmt/format.h>

namespace coterie::relay {

Result<Relay> Relay::start(const std::vector<uint16_t>& peer_ports) {
  Relay relay;
  COTERIE_TRY(proxy, Proxy::start(1));  // no rule draws anything
  relay.proxy_ = std::move(proxy);
  for (uint64_t from = 1; from <= peer_ports.size(); ++from) {
    for (uint64_t to = 1; to <= peer_ports.size(); ++to) {
      if (from == to) continue;
      COTERIE_TRY(listener, listen_at_any_port());
      relay.proxy_->add(listener, peer_ports[to - 1]);
      relay.ports_[{from, to}] = listener.port;
    }
  }
  return relay;
}

std::string Relay::routes_of(uint64_t node) const {
  std::string routes;
  for (const auto& [ends, port] : ports_) {
    if (ends.first == node)
      routes += fmt::format("{}{}=127.0.0.1:{}", routes.empty() ? "" : ",", ends.second, port);
  }
  return routes;
}

void Relay::set(LinkTable table) {
  table_ = std::move(table);
  for (const auto& [ends, port] : ports_) {
    proxy_->set(port, {.forward = table_.faults(ends.first, ends.second),
                       .backward = table_.faults(ends.second, ends.first)});
  }
}

}  // namespace coterie::relay
