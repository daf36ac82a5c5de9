// Finds the leader of a cluster, also while it is being elected.
#pragma once

#include <vector>

#include "coterie/client/node_view.h"

namespace coterie::cli {

inline constexpr Duration leader_search_time = seconds(15);

// Asks the cluster, at least once, until a majority names a leader that answers and is no witness.
// Fault::not_found: there was none within `patience`. Other errors are those of client::ask_cluster,
// and a refusal is returned at once.
Result<client::NodeView> find_running_leader(const std::vector<client::RedisUrl>& entries,
                                             Duration patience = leader_search_time);

}  // namespace coterie::cli
