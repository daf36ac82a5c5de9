// See address.h.
#include "coterie/server/net/sockets/address.h"

#include <charconv>

#include <fmt/format.h>

#include "coterie/base/text/host.h"

namespace coterie::world {

std::string HostPort::text() const {
  return host.find(':') == std::string::npos ? fmt::format("{}:{}", host, port)
                                             : fmt::format("[{}]:{}", host, port);
}

Result<HostPort> parse_host_port(std::string_view text) {
  const auto wrong = [&](std::string_view why) {
    return fail(Fault::invalid,
                fmt::format("'{}' is not a valid address: {} (write HOST:PORT, as 127.0.0.1:7379)",
                            text, why));
  };
  if (text.empty()) return wrong("it is empty");
  if (const size_t scheme = text.find("://"); scheme != std::string_view::npos)
    return wrong(fmt::format("it begins with {}", text.substr(0, scheme + 3)));
  if (text.find_first_not_of("0123456789") == std::string_view::npos)
    return wrong("the host is missing");
  const size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return wrong("the port is missing");
  std::string_view host = text.substr(0, colon);
  const std::string_view port = text.substr(colon + 1);
  if (!host.empty() && host.front() == '[') {
    if (host.back() != ']') return wrong("the closing bracket is missing");
    host = host.substr(1, host.size() - 2);
  } else if (host.find(':') != std::string_view::npos) {
    return wrong("an IPv6 address needs brackets");
  }
  if (const std::string why = why_no_host(host); !why.empty()) return wrong(why);
  HostPort result{.host = std::string(host)};
  const auto [end, error] = std::from_chars(port.data(), port.data() + port.size(), result.port);
  if (error != std::errc{} || end != port.data() + port.size() || port.empty()) {
    return wrong("the port is not a number from 0 to 65535");
  }
  return result;
}

bool is_loopback(std::string_view host) { return is_loopback_host(host); }

}  // namespace coterie::world
