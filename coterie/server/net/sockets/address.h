// host:port as people write it: "10.0.0.1:7379", "db1.example:7579", "[::1]:7379".
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/base/result.h"

namespace coterie::world {

struct HostPort {
  std::string host;  // without brackets; a name or a numeric address
  uint16_t port = 0;

  bool operator==(const HostPort&) const = default;
  std::string text() const;  // with brackets when the host has a colon
};

// Fault::invalid says what is wrong with it. Port 0 is allowed: where one listens it means any free
// one.
Result<HostPort> parse_host_port(std::string_view text);

// One of several addresses at which a listener accepts connections.
struct ListenAddress {
  HostPort place;
  bool is_optional = false;  // it is left out if this machine does not have it
  bool is_v6_only = false;   // otherwise `::` takes IPv4 as well
};

struct UnixSocket {
  std::string path;                 // it has a slash
  uint32_t mode = 0;                // 0: what the umask leaves
  std::optional<uint32_t> group{};  // none: that of the process
};

// Decides on a new connection by its other end, such as "10.0.0.1:50412", before anything is read
// from it. None: it is accepted. Otherwise it is sent these bytes and closed.
using ConnectionFilter = std::function<std::optional<std::string>(const std::string& remote)>;

// Where one listens, a name stands for all its addresses, and for no more than these.
inline constexpr size_t listening_addresses_max = 8;

// True for numeric loopback addresses and for "localhost".
bool is_loopback(std::string_view host);

}  // namespace coterie::world
