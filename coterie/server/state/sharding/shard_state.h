// What a group's state has in addition once the cluster is sharded (StateData::shard). The control group
// gets it with the first map, and every other group with its first catalog.
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "coterie/base/digest.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/feed_outbox.h"
#include "coterie/server/state/sharding/lock_table.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::state {

namespace snapshot {
class FrameReader;
class FrameWriter;
}  // namespace snapshot

struct SlotImports;  // slot_import.h

// Of one transaction (reservations.h).
struct Reservation {
  BudgetUse reserved = {};
  uint64_t allowed = 0;
};

// Where the sweep goes on (expiry_sweep.h).
struct ExpirySweep {
  int64_t deadline_ms = 0;
  uint8_t index = 0;
  std::string key = {};
  int64_t restart_at_ms = 0;  // steady time
};

struct ShardState {
  GroupId group;
  SlotSet owned;
  // In the control group these rise with each change of the catalog, and with each SCRIPT FLUSH. The other
  // groups have those of their copy.
  uint64_t catalog_version = 0;
  uint64_t script_flushes = 0;
  uint64_t maxmemory_of_cluster = 0;  // see share_maxmemory()
  uint64_t data_groups = 0;           // of the cluster, when slots last came or went
  uint64_t epoch = 0;                 // see Abort
  // When slots last arrived. Below level 19 it is not known which of their keys came and went before.
  Revision slots_arrived;
  // Steps whose reply differed from the speculation's. Anything but 0 is a bug.
  uint64_t mismatches = 0;
  bool retired = false;  // see Retire
  LockTable locks;
  std::shared_ptr<const ShardMap> map;   // only the control group has it
  std::shared_ptr<SlotImports> imports;  // null: no slots are arriving. Shared with copies
  uint64_t feed_clock = 0;               // these three: feed_outbox.h
  uint64_t feeds_version = 0;
  std::map<FeedName, FeedOutbox> outboxes;
  // Only the control group has them. Those of ended views stay until the next one is opened.
  std::map<std::string, std::vector<ViewShare>, std::less<>> view_shares;
  std::map<TransactionId, Reservation> reservations;  // both are stored with the GroupBudget
  ExpirySweep sweep;
  // It executes ONCE, FENCE and PUBLISH for its slots. That needs level 13, and the records that the control
  // group has kept before.
  bool keeps_names = false;
  Payload voided_numbers;  // see VoidNumbers; only the control group has them
  // See Heard: for its next messages, and for those of the last entry that had some. Both by group.
  std::vector<MessageMark> messages_heard, messages_followed;
};

// Copies it first if a copy of the state shares it. REQUIRES: state.shard != nullptr
ShardState& shard_for_write(StateData& state);

// nullptr: the cluster is not sharded, or this is not the control group.
inline const ShardMap* shard_map(const StateData& state) {
  return state.shard == nullptr ? nullptr : state.shard->map.get();
}
// Whether a transaction holds the key. REQUIRES: state.shard != nullptr
inline bool is_locked(const StateData& state, const KeyPlace& place) {
  const LockTable& locks = state.shard->locks;
  return locks.holds_any() && locks.holder_of(lock_of_key(state.keyspace, place)) != nullptr;
}
// nullptr: the view is older than the shards, or this is not the control group.
const std::vector<ViewShare>* shares_of_view(const StateData& state, std::string_view id);
// The router puts this before a cursor that is meant for one group's share of a view.
inline constexpr char cursor_of_share = '@';
// Up to this time expired keys may be removed. Later ones must stay for the holders of locks.
int64_t removal_time_ms(const StateData& state);
// Its equal part of the working memory, for a buffer that each group of a node has. It is format.
uint64_t working_bytes_of_group(const StateData& state);
// Of the data groups, once they are where they should be.
uint64_t most_groups_on_node(const ShardMap& map);
// What the clients of all nodes may subscribe to. Each group keeps all names, and all copies on a node may take
// twice subscriber_bytes_max(). For the control group.
uint64_t subscribed_bytes_of_nodes(const StateData& control);
// What the prefixes of all feeds and views take, of which each group has a copy too.
uint64_t copied_prefix_bytes(const StateData& control);
// From level 13 on, gives the group the whole maxmemory and a GroupBudget. Below that it gets a fixed share:
// by its slots, but no less than an equal one. Due after its slots, the setting or the level have changed.
void share_maxmemory(StateData& state);

// For snapshots and digests (docs/formats/shards.md).
void write_shard_state(const StateData& state,
                       snapshot::FrameWriter& frame);                // nothing without one
bool read_shard_state(StateData& state, snapshot::FrameReader& in);  // false: malformed
void add_shard_state_to(Digest& digest, const StateData& state);

}  // namespace coterie::state
