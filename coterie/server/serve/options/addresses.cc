// See addresses.h.
#include "coterie/server/serve/options/addresses.h"

#include <fmt/format.h>

#include "coterie/base/text/host.h"
#include "coterie/server/net/sockets/own_address.h"

namespace coterie::server {

namespace {

std::string only_loopback(const world::HostPort& address, std::string_view flag) {
  return fmt::format(
      "the name '{}' stands for a loopback address on this machine (see /etc/hosts), so other "
      "machines cannot connect to {}: if they should, give {} an address of this machine",
      address.host, address.text(), flag);
}

void settle_peer_address(ServeOptions& options, const std::vector<world::HostPort>& peers,
                         std::vector<std::string>& warnings) {
  const world::HostPort& own = options.cluster.at(options.node);
  if (!options.peer_listen) {
    options.peer_listen = world::peer_listening_address(own, peers);
    if (*options.peer_listen != own) {
      warnings.push_back(fmt::format(
          "the name '{}' stands for a loopback address on this machine (see /etc/hosts), so this "
          "node listens for its peers at {} instead; --peer-listen chooses another address",
          own.host, options.peer_listen->text()));
    }
  }
  if (world::is_name_for_loopback(*options.peer_listen))
    warnings.push_back(only_loopback(*options.peer_listen, "--peer-listen"));
}

}  // namespace

std::vector<std::string> settle_addresses(ServeOptions& options) {
  std::vector<std::string> warnings;
  for (const world::ListenAddress& address : options.listen.tcp) {
    if (world::is_name_for_loopback(address.place))
      warnings.push_back(only_loopback(address.place, "--listen"));
  }
  if (!options.http.host.empty() && world::is_name_for_loopback(options.http))
    warnings.push_back(only_loopback(options.http, "--http"));
  std::vector<world::HostPort> peers;
  for (const auto& [node, address] : options.cluster) {
    if (node != options.node) peers.push_back(address);
  }
  if (!options.cluster.empty()) settle_peer_address(options, peers, warnings);
  for (world::HostPort* announced : {&options.advertised_listen, &options.advertised_http}) {
    if (is_wildcard_host(announced->host))
      announced->host = world::address_facing(peers).value_or(announced->host);
  }
  return warnings;
}

}  // namespace coterie::server
