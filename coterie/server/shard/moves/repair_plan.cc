// See repair_plan.h.
#include "coterie/server/shard/moves/repair_plan.h"

#include <algorithm>
#include <tuple>
#include <vector>

namespace coterie::shard {

namespace {

bool has_repair(const state::ShardMap& map, GroupId id, state::GroupRecord::Repair repair) {
  const state::GroupRecord* group = map.find(id);
  return group != nullptr && group->repair == repair;
}

// 0: it is not moving to a group that was asked.
GroupId target_of_slot(const state::ShardMap& map, const SlotsByGroup& owned, uint16_t slot) {
  for (const state::SlotMove& move : map.moves) {
    if (state::has_slot(move.slots, slot) && owned.contains(move.to)) return move.to;
  }
  return {};
}

}  // namespace

RepairPlan plan_slot_repair(const state::ShardMap& map, const SlotsByGroup& owned,
                            bool is_complete) {
  using enum state::GroupRecord::Repair;
  const bool map_is_old = map.awaits_repair(state::control_group);
  const std::vector<GroupId> listed = state::slot_owners(map);
  RepairPlan plan;
  std::vector<GroupId> holders;
  for (uint16_t slot = 0; slot < state::slots; ++slot) {
    const GroupId named = listed[slot];
    holders.clear();
    for (const auto& [group, slots] : owned) {
      if (slots[slot]) holders.push_back(group);
    }
    if (holders.empty() ? !owned.contains(named) : holders.size() == 1 && holders[0] == named)
      continue;
    const bool is_inherited = holders.empty() && !map_is_old && has_repair(map, named, heir);
    if (!is_complete && !is_inherited) {
      plan.undecided.insert(named);
      plan.undecided.insert(holders.begin(), holders.end());
      continue;
    }
    // If the control group has lost a handover, its target has the newer keys, at least in an import.
    const GroupId target = map_is_old ? target_of_slot(map, owned, slot) : GroupId();
    const auto merit = [&](GroupId group) {
      return std::tuple(!has_repair(map, group, recovered), group == target, group == named);
    };
    GroupId owner = target ? target : named;
    if (!holders.empty()) owner = std::ranges::max(holders, {}, merit);
    if (std::ranges::count(holders, owner) == 0) plan.claims[owner].set(slot);
    if (owner != named) plan.reassigned[owner].set(slot);
    for (const GroupId group : holders) {
      if (group != owner) plan.gives_up[group].set(slot);
    }
  }
  return plan;
}

}  // namespace coterie::shard
