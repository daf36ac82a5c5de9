// See lost_group.h.
#include "coterie/server/shard/placement/lost_group.h"

#include <fmt/format.h>

#include "coterie/server/shard/placement/slot_plan.h"

namespace coterie::shard {

Result<state::ShardMap> plan_loss_of_group(const state::ShardMap& map, ClusterFacts facts,
                                           const node::ShardChange& change, bool has_leader) {
  using enum state::GroupRecord::Repair;
  facts.bytes.erase(change.group);  // they need no room
  facts.large_slots.erase(change.group);
  COTERIE_TRY(next, plan_change(map, facts, change));
  if (next.find(change.group) == nullptr) return next;
  if (has_leader) {
    return fail(Fault::refused,
                fmt::format("group {} has a leader, so its keys are not lost: remove it without "
                            "--accept-loss",
                            change.group));
  }
  const state::SlotSet lost = state::slot_set_of(next.find(change.group)->slots);
  const SlotOwners owners = planned_owners(next);
  std::erase_if(next.groups, [&](const auto& group) { return group.id == change.group; });
  for (state::GroupRecord& group : next.groups) {
    const state::SlotSet inherited = state::slot_set_of(group.planned) & lost;
    if (inherited.none()) continue;
    if (!group.identity) {
      return fail(Fault::refused,
                  fmt::format("group {} is still being founded: try again in a moment", group.id));
    }
    group.slots = state::ranges_of(state::slot_set_of(group.slots) | inherited);
    if (group.repair == none) group.repair = heir;
  }
  plan_slots(next, owners);
  next.cause = change.words;
  return next;
}

}  // namespace coterie::shard
