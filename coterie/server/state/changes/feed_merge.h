// Joins what the groups of a sharded cluster have recorded for a feed (sharding/feed_outbox.h) into the
// entries that one group would have written.
#pragma once

#include <functional>
#include <span>
#include <string_view>

#include "coterie/server/state/sharding/operations.h"

namespace coterie::state {

// Only the last entry of a transaction ends it. The flush of each group becomes one `flush`, or a `reset` if
// some slots had no part in it. REQUIRES: the chunks of one transaction are neighbours
void visit_merged_entries(std::span<const FeedChunk> chunks,
                          const std::function<void(std::span<const std::string_view>)>& visit);

}  // namespace coterie::state
