// One collection of a feed: a pure function from what the groups offer with their locks to the steps that
// move the entries from their outboxes into the feed's stream (state/sharding/feed_outbox.h).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "coterie/server/state/sharding/operations.h"
#include "coterie/server/state/values/stream_id.h"

namespace coterie::shard {

struct FeedCollection {
  // What one collection sends to the stream. The readers of a feed with a larger transaction are overtaken.
  static constexpr uint64_t bytes_max = 32u << 20;

  std::map<GroupId, state::Step> drains = {};
  GroupId owner = {};  // of the stream
  std::optional<state::Step> append = {};
  std::optional<state::StreamId> position = {};  // after it. None: there is no such feed
  bool is_complete = true;                       // otherwise another one has to follow
};

// `until`: the clock up to which entries are wanted. None: all slots are locked, and all entries are wanted.
FeedCollection plan_collection(const state::FeedName& feed,
                               const std::map<GroupId, state::Locked>& granted,
                               std::optional<uint64_t> until);

}  // namespace coterie::shard
