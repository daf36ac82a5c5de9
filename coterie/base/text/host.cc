// See host.h.
#include "coterie/base/text/host.h"

#include <cctype>
#include <cstring>

#include <arpa/inet.h>
#include <fmt/format.h>

#include "coterie/base/text/readable.h"

namespace coterie {

namespace {
constexpr size_t host_bytes_max = 255;  // RFC 1035, 2.3.4
}  // namespace

std::string why_no_host(std::string_view host) {
  if (host.empty()) return "the host is missing";
  if (host.size() > host_bytes_max) return "the host is too long";
  for (const char c : host) {
    // Of an address of IPv6 too, with its zone.
    const bool known = static_cast<signed char>(c) < 0 ||
                       std::isalnum(static_cast<unsigned char>(c)) != 0 ||
                       (c != 0 && std::strchr("-_.:%", c) != nullptr);
    if (!known) return fmt::format("no host has '{}'", readable({&c, 1}));
  }
  // Such as a space that does not break, which a web page brings along.
  const std::string seen = readable(host, host_bytes_max);
  return seen == host ? "" : fmt::format("in '{}' is what cannot be seen", seen);
}

bool is_loopback_host(std::string_view host) {
  if (host == "localhost") return true;
  const std::string text(host);
  in_addr four{};
  if (inet_pton(AF_INET, text.c_str(), &four) == 1) return (ntohl(four.s_addr) >> 24) == 127;
  in6_addr six{};
  return inet_pton(AF_INET6, text.c_str(), &six) == 1 &&
         std::memcmp(&six, &in6addr_loopback, sizeof(six)) == 0;
}

bool is_wildcard_host(std::string_view host) {
  return host.find_first_not_of("0.:") == std::string_view::npos && !host.empty();
}

}  // namespace coterie
