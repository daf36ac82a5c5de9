// With shards, a request that names the stream of a feed waits for the collection of its entries. The client's
// node decides that by its replica of the control group, which may lag. So from feature level 19 on, a new feed
// raises the version of the catalog, and the stream's group refuses a request with an older version as `moved`.
// The node then catches up, and decides again.
//
// In the same way, a node decides by that replica whether a standby has a whole moment to show. So giving up the
// moment raises the version too, and a standby's groups refuse all requests with an older one.
#pragma once

#include <cstdint>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::state {

bool names_feed(const StateData& state, uint8_t db, const Scope& scope);
bool names_feed(const StateData& state, const CommandView& request);

// Whether a node with this version of the catalog may not know all feeds of this group, or that it is part of a
// standby without a whole moment.
inline bool is_too_old_for(const StateData& group, uint64_t catalog) {
  return (group.feeds != nullptr || is_standby(group)) && group.shard != nullptr &&
         catalog < group.shard->catalog_version && group.has(Feature::detailed_feeds);
}
// Whether the group must refuse that node's request. It is format.
bool needs_newer_catalog(const StateData& group, uint64_t catalog, const CommandView& request);

}  // namespace coterie::state
