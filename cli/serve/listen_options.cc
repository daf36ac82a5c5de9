// See listen_options.h.
#include "cli/serve/listen_options.h"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>
#include <grp.h>

#include "cli/common/in_context.h"
#include "cli/serve/join_options.h"
#include "coterie/base/text/host.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_number.h"
#include "coterie/base/text/written_text.h"

namespace coterie::cli {

namespace {

Result<std::vector<world::ListenAddress>> parse_listen_list(std::string_view text) {
  std::vector<world::ListenAddress> all;
  if (in_lower_case(text) == "off") return all;
  const bool has_several = text.find(',') != text.npos;
  do {
    const size_t end = std::min(text.find(','), text.size());
    const std::string_view item = without_blanks(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (item.starts_with('/') || item.starts_with("unix:/"))
      return fail(Fault::invalid, "--listen takes HOST:PORT: for a socket, use --unixsocket PATH");
    const bool is_optional = item.starts_with('-');
    COTERIE_TRY(place,
                in_context("--listen", world::parse_host_port(item.substr(is_optional ? 1 : 0))));
    all.push_back({place, is_optional, has_several});
  } while (!text.empty());
  if (all.size() > world::listening_addresses_max)
    return fail(Fault::invalid,
                fmt::format("--listen takes at most {} addresses", world::listening_addresses_max));
  // The first one is announced, so it must be there.
  std::ranges::stable_sort(all, {}, &world::ListenAddress::is_optional);
  all.front().is_optional = false;
  return all;
}

Result<uint32_t> parse_socket_mode(std::string_view text) {
  uint32_t mode = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), mode, 8);
  if (text.empty() || (error == std::errc{} && end == text.data() + text.size() && mode <= 0777))
    return mode;
  return fail(
      Fault::invalid,
      fmt::format("--unixsocketperm: '{}' is not an octal mode, such as 770", readable(text)));
}

Result<std::optional<uint32_t>> parse_socket_group(const std::string& name) {
  if (name.empty()) return std::nullopt;
  if (const group* found = ::getgrnam(name.c_str())) return found->gr_gid;
  if (const auto number = read_whole_number(name); number && *number < UINT32_MAX)
    return static_cast<uint32_t>(*number);
  return fail(Fault::invalid,
              fmt::format("--unixsocketgroup: this machine has no group '{}'", readable(name)));
}

Result<world::UnixSocket> parse_unix_socket(const ServeSettings& settings) {
  COTERIE_TRY(path, parse_path("--unixsocket", settings.unixsocket));
  if (!is_socket_path(path)) path.insert(0, "./");
  if (path.size() > socket_path_bytes_max) {
    return fail(
        Fault::invalid,
        fmt::format(
            "--unixsocket: the path has {} bytes, and Linux allows {}: choose a shorter one",
            path.size(), socket_path_bytes_max));
  }
  COTERIE_TRY(mode, parse_socket_mode(without_blanks(settings.unixsocketperm)));
  COTERIE_TRY(owners, parse_socket_group(settings.unixsocketgroup));
  return world::UnixSocket{path, mode, owners};
}

}  // namespace

Result<server::ClientAddresses> parse_client_addresses(const ServeSettings& settings) {
  COTERIE_TRY(tcp, parse_listen_list(settings.listen));
  if (tcp.empty() && settings.unixsocket.empty())
    return fail(Fault::invalid,
                "--listen off leaves clients no way in: also give --unixsocket PATH");
  if (tcp.empty() &&
      (expects_peers(settings) || !(settings.cluster_port + settings.announce).empty()))
    return fail(
        Fault::invalid,
        "--listen: a node with peers, --cluster-port or --announce needs a port for clients");
  if (settings.unixsocket.empty()) return server::ClientAddresses{.tcp = tcp};
  COTERIE_TRY(socket, parse_unix_socket(settings));
  return server::ClientAddresses{.tcp = tcp, .socket = socket};
}

}  // namespace coterie::cli
