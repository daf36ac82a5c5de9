// See slot_plan.h.
#include "coterie/server/shard/placement/slot_plan.h"

#include <algorithm>
#include <string>

namespace coterie::shard {

namespace {

// REQUIRES: `slot` is above those that are there
void append_slot(state::SlotRanges& ranges, uint16_t slot) {
  if (ranges.empty() || ranges.back().last + 1 != slot) ranges.push_back({slot, slot});
  ranges.back().last = slot;
}

struct SlotShare {
  state::SlotRanges held = {};  // without pinned slots
  uint64_t count = 0;
  uint64_t due = 0;
};

// The odd slots go to the groups that have the most, where they need not move.
void divide_slots(std::map<GroupId, SlotShare>& shares, uint64_t slots) {
  std::vector<SlotShare*> by_count;
  by_count.reserve(shares.size());
  for (auto& [group, share] : shares) by_count.push_back(&share);
  std::ranges::stable_sort(by_count, std::greater(), &SlotShare::count);
  for (size_t i = 0; i < by_count.size(); ++i)
    by_count[i]->due = slots / by_count.size() + (i < slots % by_count.size() ? 1 : 0);
}

// The shortest ranges go first, so that groups keep few and long ones.
void release_surplus(SlotShare& share, SlotOwners& owners) {
  std::ranges::stable_sort(share.held, {},
                           [](const state::SlotRange& range) { return range.last - range.first; });
  for (const state::SlotRange& range : share.held) {
    for (int slot = range.last; slot >= range.first && share.count > share.due; --slot) {
      owners[static_cast<size_t>(slot)] = {};
      --share.count;
    }
  }
}

}  // namespace

uint16_t slot_of_tag(std::string_view tag) { return state::key_slot("{" + std::string(tag) + "}"); }

uint64_t count_slots(const state::SlotRanges& ranges) {
  uint64_t count = 0;
  for (const state::SlotRange& range : ranges) count += range.last - range.first + 1u;
  return count;
}

uint64_t count_moving_slots(const std::vector<state::SlotMove>& moves) {
  uint64_t count = 0;
  for (const state::SlotMove& move : moves) count += count_slots(move.slots);
  return count;
}

bool takes_slots(const state::GroupRecord& group) {
  return group.id != state::control_group && !group.leaving && !group.pinned_only;
}

SlotOwners planned_owners(const state::ShardMap& map) {
  SlotOwners owners = state::slot_owners(map);
  for (const state::GroupRecord& group : map.groups) {
    for (const state::SlotRange& range : group.planned) {
      for (unsigned slot = range.first; slot <= range.last && slot < state::slots; ++slot)
        owners[slot] = group.id;
    }
  }
  return owners;
}

SlotOwners even_owners(const state::ShardMap& map) {
  return even_owners(map, state::slot_owners(map));
}

SlotOwners even_owners(const state::ShardMap& map, SlotOwners owners) {
  state::SlotSet pinned;
  for (const state::Pin& pin : map.pins) {
    pinned[slot_of_tag(pin.tag)] = true;
    owners[slot_of_tag(pin.tag)] = pin.group;
  }
  std::map<GroupId, SlotShare> shares;
  for (const state::GroupRecord& group : map.groups) {
    if (takes_slots(group)) shares[group.id] = {};
  }
  for (uint16_t slot = 0; slot < state::slots; ++slot) {
    if (pinned[slot]) continue;
    if (const auto share = shares.find(owners[slot]); share != shares.end()) {
      append_slot(share->second.held, slot);
      ++share->second.count;
    } else {
      owners[slot] = {};
    }
  }
  divide_slots(shares, state::slots - pinned.count());
  for (auto& [group, share] : shares) release_surplus(share, owners);
  auto taker = shares.begin();
  for (GroupId& owner : owners) {
    if (owner) continue;
    while (taker->second.count >= taker->second.due) ++taker;
    owner = taker->first;
    ++taker->second.count;
  }
  return owners;
}

std::vector<state::SlotMove> moves_towards(const state::ShardMap& map, const SlotOwners& owners) {
  std::vector<state::SlotMove> moves;
  for (const state::GroupRecord& group : map.groups) {
    std::map<GroupId, state::SlotRanges> by_target;
    for (const state::SlotRange& range : group.slots) {
      for (uint16_t slot = range.first; slot <= range.last && slot < state::slots; ++slot) {
        if (owners[slot] != group.id) append_slot(by_target[owners[slot]], slot);
      }
    }
    for (auto& [target, slots] : by_target) moves.push_back({group.id, target, std::move(slots)});
  }
  return moves;
}

void plan_slots(state::ShardMap& map, const SlotOwners& owners) {
  for (state::GroupRecord& group : map.groups) group.planned.clear();
  state::GroupRecord* owner = map.find(owners.front());
  for (uint16_t slot = 0; slot < state::slots; ++slot) {
    if (owner->id != owners[slot]) owner = map.find(owners[slot]);
    append_slot(owner->planned, slot);
  }
  std::vector<state::SlotMove> moves = moves_towards(map, owners);
  if (moves == map.moves) return;
  map.moves = std::move(moves);
  map.slots_planned = count_moving_slots(map.moves);
}

uint64_t moving_bytes(const state::ShardMap& map, const ClusterFacts& facts,
                      const state::SlotMove& move) {
  const state::GroupRecord* source = map.find(move.from);
  if (source == nullptr) return 0;
  uint64_t large_bytes = 0, other_bytes = facts.bytes_of(move.from);
  uint64_t others_owned = count_slots(source->slots), others_moving = count_slots(move.slots);
  if (const auto large = facts.large_slots.find(move.from); large != facts.large_slots.end()) {
    for (const auto& [slot, bytes] : large->second) {
      other_bytes -= std::min(bytes, other_bytes);
      if (state::has_slot(source->slots, slot)) --others_owned;
      if (!state::has_slot(move.slots, slot)) continue;
      --others_moving;
      large_bytes += bytes;
    }
  }
  return large_bytes + (others_owned == 0 ? 0 : other_bytes * others_moving / others_owned);
}

std::map<GroupId, uint64_t> bytes_after_moves(const state::ShardMap& map,
                                              const ClusterFacts& facts) {
  std::map<GroupId, uint64_t> bytes;
  for (const state::GroupRecord& group : map.groups) bytes[group.id] = facts.bytes_of(group.id);
  for (const state::SlotMove& move : map.moves) {
    const uint64_t moved = moving_bytes(map, facts, move);
    bytes[move.from] -= std::min(moved, bytes[move.from]);
    bytes[move.to] += moved;
  }
  return bytes;
}

}  // namespace coterie::shard
