// Checks names and addresses of hosts, as they stand in an address and in the URL of a node.
#pragma once

#include <string>
#include <string_view>

namespace coterie {

// Why `host`, without brackets, is neither a name nor a numeric address: "no host has ' '"; empty:
// it may be one. Names beyond ASCII are left to the resolver.
std::string why_no_host(std::string_view host);

// The path of a Unix socket stands where a host would, with the port 0. No host has a slash.
inline bool is_socket_path(std::string_view host) { return host.find('/') != host.npos; }
inline constexpr size_t socket_path_bytes_max = 107;  // what Linux allows

// True for numeric loopback addresses and for "localhost".
bool is_loopback_host(std::string_view host);

// True for 0.0.0.0 and ::, however they are written. To listen there means on all addresses; to
// connect there is no way to reach another machine.
bool is_wildcard_host(std::string_view host);

}  // namespace coterie
