// Finds the address under which the other nodes see this machine, for where the configuration gives
// none that they can use. All functions wait for the name service.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/net/sockets/address.h"
#include "coterie/server/net/sockets/socket.h"

namespace coterie::world {

// The address of this machine from which it would send to `peer`. It only asks the routing table
// and sends nothing. None: there is no route.
std::optional<std::string> source_address_for(const Endpoint& peer);
using Routes = std::function<std::optional<std::string>(const Endpoint&)>;

// The source address for the first of `peers` that is on another machine. None: there is no such
// peer, or it cannot be resolved or reached yet.
std::optional<std::string> address_facing(const std::vector<HostPort>& peers,
                                          const Routes& routes = source_address_for);

// Whether the host is a name other than "localhost" that stands for loopback addresses alone.
// Debian maps a machine's own name to 127.0.1.1 in /etc/hosts.
bool is_name_for_loopback(const HostPort& place);

// Where a node listens that the others know as `own`. That is `own` itself, unless it is a name for
// loopback and peers are on other machines: then it is the address that faces them.
HostPort peer_listening_address(const HostPort& own, const std::vector<HostPort>& peers,
                                const Routes& routes = source_address_for);

}  // namespace coterie::world
