// Decides which group should own each slot. The decision stands in the map as each group's `planned` slots,
// and the moves are always the difference between those and the slots that the groups own. So a batch that
// was under way when the plan changed is simply moved on, or back.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "coterie/server/shard/placement/cluster_facts.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::shard {

using SlotOwners = std::vector<GroupId>;  // by slot

uint16_t slot_of_tag(std::string_view tag);
uint64_t count_slots(const state::SlotRanges& ranges);
uint64_t count_moving_slots(const std::vector<state::SlotMove>& moves);
// Whether the group gets its share of the slots that are not pinned.
bool takes_slots(const state::GroupRecord& group);

// A slot for which no group plans stays with its owner.
SlotOwners planned_owners(const state::ShardMap& map);
// Pinned slots go to their groups. The others are shared evenly among the groups that take slots, so that
// as few as possible change their owner. REQUIRES: some group takes slots
SlotOwners even_owners(const state::ShardMap& map);
SlotOwners even_owners(const state::ShardMap& map,
                       SlotOwners owners);  // as if these were the owners
// Ordered by source and target.
std::vector<state::SlotMove> moves_towards(const state::ShardMap& map, const SlotOwners& owners);
// Sets `planned`, `moves` and `slots_planned`. REQUIRES: the owners are groups of the map
void plan_slots(state::ShardMap& map, const SlotOwners& owners);

// Both estimates know a group's large slots, and assume that its other slots are equally large.
uint64_t moving_bytes(const state::ShardMap& map, const ClusterFacts& facts,
                      const state::SlotMove& move);
std::map<GroupId, uint64_t> bytes_after_moves(const state::ShardMap& map,
                                              const ClusterFacts& facts);

}  // namespace coterie::shard
