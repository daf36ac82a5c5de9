// In a sharded cluster, a group keeps the entries of a feed in an outbox, until a transaction collects them
// into the feed's stream (docs/decisions/0064-sharded-feeds-and-views.md).
//
// Entries are ordered by a logical clock. Each group has one, and a transaction across groups has one reading
// in all of them, which is above those at its locks. So a key's entries keep their order when its slot moves.
// All REQUIRE: state.shard != nullptr
#pragma once

#include <cstdint>
#include <deque>
#include <string_view>
#include <vector>

#include "coterie/server/state/sharding/operations.h"

namespace coterie::state {

struct StateData;

struct FeedOutbox {
  // These numbers are format.
  static constexpr uint64_t chunk_bytes_max = 16u << 20;
  static constexpr uint64_t offered_bytes_max = 4u << 20;  // to one collection, but whole chunks
  static constexpr uint64_t room_bytes_least = 64u
                                               << 10;  // for a group's outboxes, and for an offer

  std::deque<FeedChunk> chunks;  // by their clocks
  uint64_t bytes = 0;
  uint64_t lost_until = 0;  // entries up to this clock were dropped; 0: none

  void insert(FeedChunk chunk);
};

uint64_t chunk_bytes(const FeedChunk& chunk);

// Advances the group's clock beyond `least`, and reads it. It also follows the log time, so that changes
// that have nothing to do with each other come roughly in the order of time.
uint64_t tick_feed_clock(StateData& state, uint64_t least = 0);
// A key may expire while a transaction holds it, which must be ordered before that transaction. This is the
// clock for it. 0: the key is not locked.
uint64_t clock_of_locked_key(const StateData& state, std::string_view key);

// What all outboxes of the group may take. From level 19 on, the groups of a node share the working memory
// of one request for that. Below it there is no such limit.
uint64_t outbox_room_bytes(const StateData& state);
// What one of its chunks may take. A collection gets at least one from each group, however many there are.
uint64_t chunk_room_bytes(const StateData& state);
// Empties the largest outboxes until the rest fit. The readers of their feeds are overtaken.
void trim_outboxes(StateData& state);
// So is the feed's own outbox if it would exceed both `limit_bytes` and chunk_bytes_max, or if the chunk has no room.
void add_to_outbox(StateData& state, const FeedName& feed, FeedChunk chunk, uint64_t limit_bytes);
std::vector<WaitingEntries> waiting_entries(const StateData& state);
// For a lock that has just been granted. REQUIRES: lock.collects
OfferedEntries offer_entries(const StateData& state, const Lock& lock);
void drain_outbox(StateData& state, const DrainStep& step);

// The rules of all feeds, with their version. Those of an older version than the group's are not installed.
Payload encode_feed_rules(const StateData& state, uint64_t version);  // needs no state.shard
void install_feed_rules(StateData& state, const Payload& rules);

}  // namespace coterie::state
