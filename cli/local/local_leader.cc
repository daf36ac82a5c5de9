// See local_leader.h.
#include "cli/local/local_leader.h"

#include <algorithm>

#include "cli/common/leader.h"

namespace coterie::cli {

Result<uint64_t> find_local_leader(const ClusterRecord& record, const LoginFlags& login,
                                   const std::string& password) {
  std::vector<client::RedisUrl> nodes = urls_of(record, login);
  for (client::RedisUrl& node : nodes) {
    if (!password.empty() && login.password_file.empty()) node.password = password;
  }
  const bool any_runs = std::ranges::any_of(
      record.nodes, [](const NodeRecord& node) { return os::is_alive(node.process); });
  COTERIE_TRY(entries, login.apply(nodes));
  COTERIE_TRY(leader, find_running_leader(entries, any_runs ? leader_search_time : Duration{}));
  return leader.id;
}

}  // namespace coterie::cli
