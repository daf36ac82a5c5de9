// With shards, a data group has only copies of the control group's scripts, and drops them when its catalog
// tells of a SCRIPT FLUSH. The client's node decides by its replica of the control group which copies to send,
// and whether that group knows the source of an EVAL. That replica may lag behind a flush. So from feature
// level 19 on, a group takes no new script from a request with an older version of the catalog. The node then
// catches up, and decides again.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::state {

// Whether a node with this version of the catalog may not know all flushes of this group. It is format.
// REQUIRES: group.shard != nullptr
inline bool may_lack_script_flushes(const StateData& group, uint64_t catalog) {
  return catalog < group.shard->catalog_version && group.shard->script_flushes > 0 &&
         group.shard->map == nullptr && group.has(Feature::cluster_safeguards);
}

inline bool names_new_source(const StateData& group, const Scope& scope) {
  return std::ranges::any_of(
      scope.sources, [&](std::string_view source) { return !group.scripts.has_source(source); });
}

}  // namespace coterie::state
