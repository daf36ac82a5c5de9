// See governor.h. What the governor does within an entry, while its writer waits. If that takes long, it
// extends deadlines like any long command (replica/long_work.h).
#include <algorithm>
#include <utility>

#include "coterie/server/node/memory/governor.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/group_budget.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::node {

void Governor::before_write(const state::Keyspace& keys, state::UndoCopy copy) {
  using enum state::UndoCopy;
  const bool has_grown = allocator_.turnover_bytes() >= look_at_turnover_;
  if (!has_grown && copy != imminent && (!is_recovery_due_ || copy == kept)) return;
  if (has_grown) look_within_turn();
  // Whoever tries commands on a copy may be pointing into the real state meanwhile.
  const auto is_written = [&](const Group* one) { return one->owns(keys); };
  if (std::ranges::none_of(groups_with_keys(), is_written)) return;
  // Entries wait for copies, but this one has begun.
  if (has_grown && use_.taken + 2 * gauge_.notch() >= gauge_.limit()) give_up_copies();
  if (copy == imminent) make_room_for_request();
  if (copy == kept || !is_recovery_due_) return;
  defragment_at_once();
  is_recovery_due_ = false;
}

// Nothing can move until the request ends, and by then it may have filled the node.
void Governor::make_room_for_request() {
  const uint64_t growth = room_for_data();
  if (!is_short_of(growth)) return;
  if (state::reclaim_backlog() > 0 || growth > room_at_look_ + gauge_.notch() / 2) {
    state::reclaim_all();
    look_within_turn();
    if (!is_short_of(growth)) return;
  }
  if (use_.taken - use_.unused + growth > gauge_.limit() &&
      use_.scattered > immovable_bytes_ + 4 * gauge_.notch())
    give_up_copies();
  defragment_at_once();
}

void Governor::defragment_at_once() {
  if (use_.scattered <= immovable_bytes_ + gauge_.notch() || has_copies()) return;
  for (Group* group : groups_with_keys()) group->defragment_keys(allocator_);
  ++passes_;
  use_ = measure_without_garbage();
  immovable_bytes_ = use_.scattered;
}

void Governor::look_within_turn() {
  look(world_.now().monotonic);
  for (Group* group : groups_with_keys()) group->obey(SetPressure{pressure(), true});
}

void Governor::give_up_copies() {
  // It would not help if other processes have filled the cgroup.
  if (!has_copies() || use_.allocated + use_.scattered < gauge_.ceiling() / 2) return;
  for (Group* group : groups_with_keys()) group->obey(DropFrozenCopies{});
  state::reclaim_all();
  look_within_turn();
}

bool Governor::has_copies() const {
  return std::ranges::any_of(groups_with_keys(),
                             [](const Group* one) { return one->memory().has_frozen_copies; });
}

// A notch early, since critical pressure costs clients their views and their connections.
bool Governor::is_short_of(uint64_t bytes) const {
  return use_.taken - use_.unused + bytes + gauge_.notch() >= gauge_.critical_mark();
}

// Stored values count too: the cache has filled their part of the memory already.
uint64_t Governor::room_for_data() const {
  uint64_t limit = gauge_.ceiling(), used = 0;
  for (const Group* group : groups_with_keys()) {
    const MemoryReport memory = group->memory();
    used += memory.data_bytes;
    if (memory.maxmemory > 0) limit = std::min(limit, memory.maxmemory);
  }
  return state::bytes_above(limit, used);
}

std::vector<Group*> Governor::groups_with_keys() const {
  std::vector<Group*> all;
  for (const auto& [id, group] : groups_) {
    if (group->summary().has_keys) all.push_back(group.get());
  }
  return all;
}

}  // namespace coterie::node
