// See networks.h.
#include "coterie/base/text/networks.h"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include "coterie/base/text/host.h"
#include "coterie/base/text/readable.h"

namespace coterie {

namespace {

constexpr unsigned bits_before_v4 = 96;
constexpr size_t v6_groups = 8;

std::vector<std::string_view> split_at(char separator, std::string_view text) {
  std::vector<std::string_view> parts;
  for (size_t end = 0; (end = text.find(separator)) != text.npos; text.remove_prefix(end + 1))
    parts.push_back(text.substr(0, end));
  parts.push_back(text);
  return parts;
}

// Some programs read a decimal number with a leading zero as octal, so it is refused.
std::optional<unsigned> address_number(std::string_view text, int base, unsigned most) {
  unsigned value = 0;
  if (text.empty() || text.size() > 4 || (base == 10 && text.size() > 1 && text[0] == '0'))
    return {};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, base);
  if (error != std::errc{} || end != text.data() + text.size() || value > most) return {};
  return value;
}

bool append_v4(std::string_view text, std::vector<uint8_t>& bytes) {
  const std::vector<std::string_view> parts = split_at('.', text);
  for (const std::string_view part : parts) {
    const auto value = address_number(part, 10, 255);
    if (!value) return false;
    bytes.push_back(static_cast<uint8_t>(*value));
  }
  return parts.size() == 4;
}

// The groups on one side of "::". Only an address's last group may be an IPv4 address.
bool append_groups(std::string_view text, bool ends_address, std::vector<uint8_t>& bytes) {
  if (text.empty()) return true;
  const std::vector<std::string_view> groups = split_at(':', text);
  for (const std::string_view& group : groups) {
    if (ends_address && &group == &groups.back() && group.find('.') != group.npos)
      return append_v4(group, bytes);
    const auto value = address_number(group, 16, 0xffff);
    if (!value) return false;
    bytes.insert(bytes.end(), {static_cast<uint8_t>(*value >> 8), static_cast<uint8_t>(*value)});
  }
  return true;
}

std::string network_text(const IpAddress& address, unsigned bits) {
  if (bits == 128) return address.text();
  return fmt::format("{}/{}", address.text(), address.is_v4() ? bits - bits_before_v4 : bits);
}

}  // namespace

std::optional<IpAddress> IpAddress::parse(std::string_view text) {
  IpAddress address;
  std::vector<uint8_t> front, back;
  if (text.find(':') == text.npos) {
    back = {0xff, 0xff};
    if (!append_v4(text, back)) return {};
  } else if (const size_t gap = text.find("::"); gap == text.npos) {
    if (!append_groups(text, true, front) || front.size() != address.bytes.size()) return {};
  } else if (!append_groups(text.substr(0, gap), false, front) ||
             !append_groups(text.substr(gap + 2), true, back) ||
             front.size() + back.size() >= address.bytes.size()) {
    return {};
  }
  for (size_t i = 0; i < front.size(); ++i) address.bytes.at(i) = front[i];
  for (size_t i = 0; i < back.size(); ++i)
    address.bytes.at(address.bytes.size() - back.size() + i) = back[i];
  return address;
}

std::optional<IpAddress> IpAddress::of_remote(std::string_view remote) {
  if (is_socket_path(remote)) return parse("127.0.0.1");
  if (remote.starts_with('[')) return parse(remote.substr(1, remote.find_first_of("%]") - 1));
  return parse(remote.substr(0, remote.rfind(':')));
}

bool IpAddress::is_v4() const {
  return first_bits(bits_before_v4) == IpAddress{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff}};
}

IpAddress IpAddress::first_bits(unsigned count) const {
  IpAddress first = *this;
  for (uint8_t& byte : first.bytes) {
    const unsigned kept = std::min(count, 8u);
    byte &= static_cast<uint8_t>(0xff00 >> kept);
    count -= kept;
  }
  return first;
}

std::string IpAddress::text() const {
  if (is_v4()) return fmt::format("{}.{}.{}.{}", bytes[12], bytes[13], bytes[14], bytes[15]);
  const auto group = [&](size_t i) { return bytes[2 * i] << 8 | bytes[2 * i + 1]; };
  size_t gap_at = v6_groups, gap_size = 1;  // the first of the longest runs of zeros
  for (size_t i = 0, zeros = 0; i < v6_groups; ++i) {
    zeros = group(i) == 0 ? zeros + 1 : 0;
    if (zeros <= gap_size) continue;
    gap_size = zeros;
    gap_at = i + 1 - zeros;
  }
  std::string written;
  for (size_t i = 0; i < v6_groups; ++i) {
    if (i == gap_at) {
      written += "::";
      i += gap_size - 1;
    } else {
      written += fmt::format("{}{:x}", i == 0 || written.ends_with(':') ? "" : ":", group(i));
    }
  }
  return written;
}

auto AllowList::parse_network(std::string_view item) -> Result<Network> {
  const auto wrong = [&](std::string_view why) {
    return fail(Fault::invalid, fmt::format("'{}' {}", readable(item, 80), why));
  };
  const size_t slash = item.find('/');
  const std::string_view host = item.substr(0, slash);
  const auto address = IpAddress::parse(host);
  if (!address) {
    return wrong(
        "is not an IP address or network: write it as 10.0.0.1, 10.0.0.0/8 or fd00::/8, without "
        "host names, ports, brackets or leading zeros");
  }
  if (slash == item.npos) return Network{*address, 128};
  const unsigned most = host.find(':') == host.npos ? 32 : 128;
  const auto length = address_number(item.substr(slash + 1), 10, most);
  if (!length) return wrong(fmt::format("needs a prefix length from 0 to {} after the /", most));
  const unsigned bits = 128 - most + *length;
  const IpAddress first = address->first_bits(bits);
  if (first == *address) return Network{first, bits};
  return wrong(fmt::format(
      "has bits set beyond its prefix length: write {} for the network, or {} for the one address",
      network_text(first, bits), address->text()));
}

Result<AllowList> AllowList::parse(std::string_view text) {
  AllowList list;
  const bool has_comma = text.find(',') != text.npos;
  while (!text.empty()) {
    const std::string_view item = text.substr(0, text.find_first_of(", \t\r\n"));
    text.remove_prefix(std::min(text.size(), item.size() + 1));
    if (item.empty()) continue;
    COTERIE_TRY(network, parse_network(item));
    list.networks_.push_back(network);
  }
  // What a script leaves of "$A,$B" when both are unset must not open the port to everybody.
  if (has_comma && list.empty()) return fail(Fault::invalid, "the list has commas but no network");
  return list;
}

bool AllowList::allows(const IpAddress& address) const {
  const bool v4 = address.is_v4();
  return empty() || std::any_of(networks_.begin(), networks_.end(), [&](const Network& network) {
           return address.first_bits(network.bits) == network.address &&
                  (!v4 || network.bits >= bits_before_v4);
         });
}

bool AllowList::allows_remote(std::string_view remote) const {
  if (empty()) return true;
  const auto address = IpAddress::of_remote(remote);
  return address && allows(*address);
}

std::string AllowList::text() const {
  std::string written;
  for (const Network& network : networks_)
    written += (written.empty() ? "" : ",") + network_text(network.address, network.bits);
  return written;
}

}  // namespace coterie
