// IP addresses, and lists of networks in CIDR notation (RFC 4632; RFC 4291, 2.2 and 2.3).
//
// An IPv4 address is the same as its IPv4-mapped form, ::ffff:a.b.c.d, in which a dual-stack socket
// reports it. Parsing uses no system library: replicas must agree on what a list means.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"

namespace coterie {

struct IpAddress {
  std::array<uint8_t, 16> bytes = {};  // in network order

  // "10.0.0.1" or "2001:db8::1". None: it is anything else.
  static std::optional<IpAddress> parse(std::string_view text);
  // Of a connection's other end, "10.0.0.1:50412" or "[fe80::1%eth0]:50412".
  static std::optional<IpAddress> of_remote(std::string_view remote);

  bool is_v4() const;
  IpAddress first_bits(unsigned count) const;  // of all 128; the others are zero
  std::string text() const;                    // as RFC 5952 recommends
  bool operator==(const IpAddress&) const = default;
  bool operator<(const IpAddress& other) const { return bytes < other.bytes; }
};

// The networks from which connections are accepted. An empty list accepts all.
class AllowList {
 public:
  // Networks or single addresses, separated by commas or white space. The error quotes the first
  // item that is wrong, and says why.
  static Result<AllowList> parse(std::string_view text);

  bool empty() const { return networks_.empty(); }
  // Only IPv4 networks contain IPv4 addresses: ::/0 does not.
  bool allows(const IpAddress& address) const;
  bool allows_remote(std::string_view remote) const;  // as in IpAddress::of_remote
  std::string text() const;                           // which parse() reads as an equal list
  bool operator==(const AllowList&) const = default;

 private:
  struct Network {
    IpAddress address;
    unsigned bits = 0;  // of all 128
    bool operator==(const Network&) const = default;
  };
  static Result<Network> parse_network(std::string_view item);

  std::vector<Network> networks_;
};

}  // namespace coterie
