// See own_address.h.
#include "coterie/server/net/sockets/own_address.h"

#include <algorithm>

#include "coterie/base/text/host.h"
#include "coterie/server/net/sockets/name_lookup.h"

namespace coterie::world {

namespace {
bool stays_on_this_machine(const Endpoint& endpoint) {
  const std::string host = endpoint.host_port().host;
  return is_loopback_host(host) || is_wildcard_host(host);
}
}  // namespace

std::optional<std::string> source_address_for(const Endpoint& peer) {
  const Descriptor probe(::socket(peer.data()->sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (!probe.is_open() || ::connect(probe.fd(), peer.data(), peer.size()) != 0) return {};
  return Endpoint::local_of(probe.fd()).host_port().host;
}

std::optional<std::string> address_facing(const std::vector<HostPort>& peers,
                                          const Routes& routes) {
  for (const HostPort& peer : peers) {
    for (const Endpoint& endpoint : look_up_now(peer).value_or(std::vector<Endpoint>{})) {
      if (stays_on_this_machine(endpoint)) continue;
      if (auto source = routes(endpoint)) return source;
    }
  }
  return {};
}

bool is_name_for_loopback(const HostPort& place) {
  if (is_loopback_host(place.host) || is_wildcard_host(place.host)) return false;
  const auto endpoints = look_up_now(place);
  return endpoints && std::all_of(endpoints->begin(), endpoints->end(), stays_on_this_machine);
}

HostPort peer_listening_address(const HostPort& own, const std::vector<HostPort>& peers,
                                const Routes& routes) {
  if (!is_name_for_loopback(own)) return own;
  return {address_facing(peers, routes).value_or(own.host), own.port};
}

}  // namespace coterie::world
