// See feed_outbox.h.
#include "coterie/server/state/sharding/feed_outbox.h"

#include <algorithm>

#include "coterie/base/codec.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state {

namespace {

struct FeedRules {
  uint64_t version = 0;
  uint64_t last_epoch = 0;
  std::vector<Feed> feeds = {};
};

// No entry up to this clock is still to come.
uint64_t feed_horizon(const ShardState& shard, const Lock& lock) {
  uint64_t horizon = shard.feed_clock - 1;
  // Whoever holds other locks besides those of all slots changes no key here.
  if (lock.all) return horizon;
  for (const auto& [id, transaction] : shard.locks.all()) {
    if (transaction.stage == GroupTransaction::Stage::holding)
      horizon = std::min(horizon, transaction.clock - 1);
  }
  return horizon;
}

// The offers of all groups meet at one node.
uint64_t offered_bytes(const StateData& state) {
  if (!state.has(Feature::bounded_outboxes)) return FeedOutbox::offered_bytes_max;
  return std::clamp(working_bytes(state) / 4 / std::max<uint64_t>(state.shard->data_groups, 1),
                    FeedOutbox::room_bytes_least, FeedOutbox::offered_bytes_max);
}

void lose_entries(ShardState& shard, const FeedName& feed) {
  FeedOutbox& outbox = shard.outboxes[feed];
  outbox = {};
  outbox.lost_until = shard.feed_clock;
}

}  // namespace

uint64_t chunk_bytes(const FeedChunk& chunk) { return chunk.entries.size() + uint64_t{64}; }

void FeedOutbox::insert(FeedChunk chunk) {
  auto place = chunks.end();
  while (place != chunks.begin() && std::prev(place)->clock > chunk.clock) --place;
  bytes += chunk_bytes(chunk);
  chunks.insert(place, std::move(chunk));
}

uint64_t tick_feed_clock(StateData& state, uint64_t least) {
  constexpr uint64_t ticks_of_ms = 4'096;
  const auto now_ms = static_cast<uint64_t>(std::clamp<int64_t>(state.now_ms, 0, int64_t{1} << 50));
  uint64_t& clock = shard_for_write(state).feed_clock;
  return clock = std::max({clock, least, now_ms * ticks_of_ms}) + 1;
}

uint64_t clock_of_locked_key(const StateData& state, std::string_view key) {
  const LockTable& locks = state.shard->locks;
  if (!locks.holds_any()) return 0;
  const GroupTransaction* holder = locks.holder_of(lock_of_key(state.keyspace, KeyPlace(key)));
  return holder == nullptr ? 0 : holder->clock;
}

uint64_t outbox_room_bytes(const StateData& state) {
  if (!state.has(Feature::bounded_outboxes)) return UINT64_MAX;
  return std::max(working_bytes_of_group(state) / 2, FeedOutbox::room_bytes_least);
}

uint64_t chunk_room_bytes(const StateData& state) {
  if (!state.has(Feature::bounded_outboxes)) return FeedOutbox::chunk_bytes_max;
  const uint64_t part = working_bytes(state) / std::max<uint64_t>(state.shard->data_groups, 1);
  return std::clamp(std::min(part, outbox_room_bytes(state)), FeedOutbox::room_bytes_least,
                    FeedOutbox::chunk_bytes_max);
}

void trim_outboxes(StateData& state) {
  for (const uint64_t room = outbox_room_bytes(state);;) {
    uint64_t bytes = 0, most = 0;
    const FeedName* largest = nullptr;
    for (const auto& [feed, outbox] : state.shard->outboxes) {
      bytes += outbox.bytes;
      if (outbox.bytes > most) largest = &feed;
      most = std::max(most, outbox.bytes);
    }
    if (bytes <= room || largest == nullptr) return;
    const FeedName feed = *largest;
    lose_entries(shard_for_write(state), feed);
  }
}

void add_to_outbox(StateData& state, const FeedName& feed, FeedChunk chunk, uint64_t limit_bytes) {
  ShardState& shard = shard_for_write(state);
  FeedOutbox& outbox = shard.outboxes[feed];
  const uint64_t bytes = chunk_bytes(chunk);
  if (bytes > chunk_room_bytes(state) ||
      outbox.bytes + bytes > std::max(limit_bytes, FeedOutbox::chunk_bytes_max))
    return lose_entries(shard, feed);
  outbox.insert(std::move(chunk));
  trim_outboxes(state);
}

std::vector<WaitingEntries> waiting_entries(const StateData& state) {
  std::vector<WaitingEntries> all;
  all.reserve(state.shard->outboxes.size());
  for (const auto& [feed, outbox] : state.shard->outboxes) {
    const uint64_t newest = outbox.chunks.empty() ? 0 : outbox.chunks.back().clock;
    all.push_back({feed, std::max(newest, outbox.lost_until), outbox.bytes});
  }
  return all;
}

OfferedEntries offer_entries(const StateData& state, const Lock& lock) {
  OfferedEntries offered{.complete_until = feed_horizon(*state.shard, lock)};
  const Feed* feed = find_feed(state, lock.collects->db, lock.collects->name);
  if (const Stream* stream = feed != nullptr ? stream_of(state, *feed) : nullptr) {
    offered.stream = {stream->last_id.ms, stream->last_id.sequence,
                      std::max(feed->epoch, stream->last_id.ms)};
  }
  const auto found = state.shard->outboxes.find(*lock.collects);
  if (found == state.shard->outboxes.end()) return offered;
  offered.lost_until = found->second.lost_until;
  const uint64_t enough = offered_bytes(state);
  uint64_t bytes = 0;
  for (const FeedChunk& chunk : found->second.chunks) {
    if (chunk.clock > offered.complete_until ||
        (bytes >= enough && chunk.clock > offered.chunks.back().clock)) {
      offered.complete_until = std::min(offered.complete_until, chunk.clock - 1);
      offered.has_more = true;
      break;
    }
    bytes += chunk_bytes(chunk);
    offered.chunks.push_back(chunk);
  }
  return offered;
}

void drain_outbox(StateData& state, const DrainStep& step) {
  auto& outboxes = shard_for_write(state).outboxes;
  const auto found = outboxes.find(step.feed);
  if (found == outboxes.end()) return;
  FeedOutbox& outbox = found->second;
  for (; !outbox.chunks.empty() && outbox.chunks[0].clock <= step.until; outbox.chunks.pop_front())
    outbox.bytes -= chunk_bytes(outbox.chunks[0]);
  if (outbox.lost_until <= step.until) outbox.lost_until = 0;
  if (outbox.chunks.empty() && outbox.lost_until == 0) outboxes.erase(found);
}

Payload encode_feed_rules(const StateData& state, uint64_t version) {
  FeedRules rules{version, state.last_feed_epoch};
  if (state.feeds != nullptr) rules.feeds = state.feeds->all;
  return to_wire(rules);
}

void install_feed_rules(StateData& state, const Payload& encoded) {
  Result<FeedRules> rules = from_wire<FeedRules>(encoded);
  if (!rules || rules->version < state.shard->feeds_version) return;
  // A group begins new epochs by itself, when the end of its log may have been lost.
  for (Feed& feed : rules->feeds) {
    if (const Feed* own = find_feed(state, feed.db, feed.name))
      feed.epoch = std::max(feed.epoch, own->epoch);
  }
  state.last_feed_epoch = std::max(state.last_feed_epoch, rules->last_epoch);
  state.feeds = nullptr;
  if (!rules->feeds.empty())
    state.feeds = std::make_shared<const Feeds>(Feeds{std::move(rules->feeds)});
  ShardState& shard = shard_for_write(state);
  shard.feeds_version = rules->version;
  std::erase_if(shard.outboxes, [&](const auto& one) {
    return find_feed(state, one.first.db, one.first.name) == nullptr;
  });
}

}  // namespace coterie::state
