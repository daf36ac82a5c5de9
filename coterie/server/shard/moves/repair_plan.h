// Decides who owns each slot when the shard map and the groups disagree, because one of them was recovered
// from a copy that has missed a handover. A slot stays with a group that has its keys, if there is one.
#pragma once

#include <map>
#include <set>

#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::shard {

using SlotsByGroup = std::map<GroupId, state::SlotSet>;

struct RepairPlan {
  SlotsByGroup gives_up = {};        // another group has these slots too
  SlotsByGroup claims = {};          // no group has them
  SlotsByGroup reassigned = {};      // the map names another owner
  std::set<GroupId> undecided = {};  // some of their slots depend on a group that was not asked
};

// `owned`: what each group that was asked owns. `is_complete`: no other group can own a slot.
RepairPlan plan_slot_repair(const state::ShardMap& map, const SlotsByGroup& owned,
                            bool is_complete);

}  // namespace coterie::shard
