// See own_node.h.
#include "cli/operate/own_node.h"

#include <array>
#include <vector>

#include <fmt/format.h>
#include <unistd.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"

namespace coterie::cli {

Result<ServeSettings> with_own_node(ServeSettings settings, std::string_view host_name) {
  if (in_lower_case(settings.node) != "auto") return settings;
  COTERIE_TRY(cluster, parse_cluster(settings.cluster));
  const std::string own = in_lower_case(host_name) + ".";
  std::vector<NodeId> found;
  for (const auto& [node, address] : cluster) {
    const std::string host = in_lower_case(address.host) + ".";
    const bool is_address = host.find_first_not_of("0123456789.") == std::string::npos;
    if (!is_address && (host.starts_with(own) || own.starts_with(host))) found.push_back(node);
  }
  if (found.size() != 1) {
    return fail(Fault::invalid,
                fmt::format("--node auto: {} in --cluster has this machine's host name, '{}': "
                            "correct the list, or give this node's number with --node",
                            found.empty() ? "no node" : "more than one node", readable(host_name)));
  }
  settings.node = std::to_string(found.front().value);
  return settings;
}

std::string own_host_name() {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

}  // namespace coterie::cli
