// What one SlotBatch moves: whole slots, or the keys of one step of a prefix rule. These functions are pure.
#pragma once

#include <cstdint>
#include <optional>

#include "coterie/server/state/keyspace/rehash.h"
#include "coterie/server/state/sharding/prefix_changes.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::shard {

struct BatchLimits {
  // The most that a batch may have, unless it is a single slot.
  uint64_t keys = 16'384;
  uint64_t bytes = 16 << 20;
  // The work of one entry in the target's log, and of one turn. An iteration with no more work counts as small.
  size_t piece_work = 256 << 10;
  bool with_tiering = false;  // values that tiering can store do not count in BatchPlan::bytes
};

struct BatchPlan {
  GroupId from;
  GroupId to;                           // may equal `from` in a step of a rule
  state::SlotSet slots = {};            // in which the keys arrive
  uint64_t bytes = 0;                   // that the keys take in memory
  state::SharedPrefixRules rules = {};  // the rules under which the batch was planned
  // Only for a step of a rule. Without `work` the step changes no rule, and only spreads them.
  std::optional<state::Rehash> rehash = {};
  std::optional<state::PrefixWork> work = {};
};

// Plans a batch of as many of the first `slots` as fit within the limits.
BatchPlan plan_batch(GroupId from, GroupId to, const state::SlotSet& slots,
                     const state::Keyspace& keyspace, const BatchLimits& limits);

// A step of a rule makes the batches of slots that are under way useless, so the two take turns. Slots go
// first, because moving them is how a group gets room. But before any slot has left the control group,
// rules go first: no key has to be sent then.
bool rules_go_first(const state::ShardMap& map);

// The group whose leader takes the next step of this work. REQUIRES of both: the work is the first of
// prefix_work() under these rules
GroupId source_of_rehash(const state::SharedPrefixRules& rules, const state::PrefixWork& work,
                         const state::ShardMap& map);
// Plans the next step of `work`. `keyspace` is the source's, and has the rules.
BatchPlan plan_rehash(const state::Keyspace& keyspace, const state::PrefixWork& work,
                      const state::ShardMap& map, const BatchLimits& limits);
// Plans a step that brings the newest rules to a group that has missed steps, as after a recovery. REQUIRES: newest != nullptr
BatchPlan plan_spreading(GroupId group, const state::SharedPrefixRules& newest);

}  // namespace coterie::shard
