// See shard_map.h.
#include "coterie/server/state/sharding/shard_map.h"

#include <algorithm>

namespace coterie::state {

const GroupRecord* ShardMap::find(GroupId id) const {
  const auto found = std::ranges::find(groups, id, &GroupRecord::id);
  return found == groups.end() ? nullptr : &*found;
}

GroupRecord* ShardMap::find(GroupId id) {
  const auto found = std::ranges::find(groups, id, &GroupRecord::id);
  return found == groups.end() ? nullptr : &*found;
}

bool ShardMap::awaits_repair(GroupId id) const {
  return std::ranges::any_of(groups, [&](const GroupRecord& group) {
    return group.repair != GroupRecord::Repair::none &&
           (group.id == id || group.id == control_group);
  });
}

void ShardMap::reassign(const SlotSet& moved, GroupId to) {
  if (find(to) == nullptr) return;
  for (GroupRecord& group : groups) {
    const SlotSet before = slot_set_of(group.slots);
    group.slots = ranges_of(group.id == to ? before | moved : before & ~moved);
  }
  for (SlotMove& move : moves) move.slots = ranges_of(slot_set_of(move.slots) & ~moved);
  std::erase_if(moves, [](const SlotMove& move) { return move.slots.empty(); });
  ++version;
}

ShardMap unsharded_map() {
  ShardMap map;
  map.groups.push_back({.id = control_group, .slots = {{0, slots - 1}}});
  return map;
}

bool may_follow(const ShardMap& current, const ShardMap& next) {
  if (next.version != current.version + 1 || next.last_group < current.last_group ||
      next.groups.empty() || next.groups.front().id != control_group)
    return false;
  SlotSet orphans;
  for (const GroupRecord& group : current.groups) {
    if (next.find(group.id) == nullptr) orphans |= slot_set_of(group.slots);
  }
  const auto inherits = [&](const GroupRecord& before, const GroupRecord& group) {
    const SlotSet inherited = slot_set_of(group.slots) & orphans;
    orphans &= ~inherited;
    return group.repair != GroupRecord::Repair::none &&
           group.slots == ranges_of(slot_set_of(before.slots) | inherited);
  };
  GroupId previous;
  for (const GroupRecord& group : next.groups) {
    if (group.id <= previous || group.id > next.last_group) return false;
    previous = group.id;
    const GroupRecord* before = current.find(group.id);
    if (before == nullptr ? group.id <= current.last_group || !group.slots.empty()
                          : before->slots != group.slots && !inherits(*before, group))
      return false;
  }
  return orphans.none();
}

std::vector<GroupId> slot_owners(const ShardMap& map) {
  std::vector<GroupId> owners(slots, control_group);
  for (const GroupRecord& group : map.groups) {
    for (const SlotRange& range : group.slots) {
      const int end = std::min<int>(range.last + 1, slots);
      if (range.first < end)
        std::fill(owners.begin() + range.first, owners.begin() + end, group.id);
    }
  }
  return owners;
}

}  // namespace coterie::state
