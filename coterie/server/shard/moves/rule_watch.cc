// See rule_watch.h.
#include "coterie/server/shard/moves/rule_watch.h"

#include <algorithm>
#include <vector>

#include "coterie/server/state/state.h"

namespace coterie::shard {

void RuleWatch::turn(Instant now) {
  constexpr Duration compare_interval = seconds(1);
  const node::Catalog* control = groups_.catalog();
  const state::ShardMap* map = control == nullptr ? nullptr : state::shard_map(control->data());
  if (map == nullptr) return;
  if (now >= compare_at_) {
    compare_at_ = now + compare_interval;
    compare_rules(control->data());
  }
  if (std::exchange(map_version_, map->version) == map->version) return;
  const std::vector<state::PrefixWork> all = state::prefix_work(control->data());
  work_ = all.empty() ? std::nullopt : std::optional(all.front());
  source_ = work_ && rules_go_first(*map)
                ? source_of_rehash(control->data().keyspace.prefix_rules(), *work_, *map)
                : GroupId();
}

void RuleWatch::compare_rules(const state::StateData& control) {
  const std::map<GroupId, Difference> before = std::exchange(differing_, {});
  for (const GroupId group : groups_.led_here()) {
    const node::StateSnapshot replica = groups_.snapshot(group);
    if (replica == nullptr || replica->data().shard == nullptr ||
        replica->data().shard->owned.none())
      continue;
    const std::pair versions(state::version_of(replica->data().keyspace.prefix_rules()),
                             state::version_of(control.keyspace.prefix_rules()));
    if (versions.first == versions.second) continue;
    differing_[group] = {versions, before.contains(group) && before.at(group).versions == versions};
  }
}

bool RuleWatch::has_missed_steps(GroupId group) const {
  return differing_.contains(group) && differing_.at(group).lasts;
}

bool RuleWatch::concerns(GroupId group) const {
  return group == source_ || has_missed_steps(group);
}

std::optional<BatchPlan> RuleWatch::plan(GroupId group, const state::StateData& replica,
                                         const BatchLimits& limits) const {
  const node::Catalog* control = groups_.catalog();
  const state::ShardMap* map = control == nullptr ? nullptr : state::shard_map(control->data());
  // Locks must not be held while a group is down.
  const auto is_missing = [&](const state::GroupRecord& one) {
    return map->awaits_repair(one.id) || (!one.slots.empty() && !groups_.leader(one.id));
  };
  if (map == nullptr || map->version != map_version_ ||
      std::ranges::any_of(map->groups, is_missing))
    return std::nullopt;
  const state::SharedPrefixRules& own = replica.keyspace.prefix_rules();
  const state::SharedPrefixRules& known = control->data().keyspace.prefix_rules();
  if (state::version_of(own) != state::version_of(known)) {
    if (!has_missed_steps(group)) return std::nullopt;
    return plan_spreading(group, state::version_of(own) > state::version_of(known) ? own : known);
  }
  if (group != source_) return std::nullopt;
  return plan_rehash(replica.keyspace, *work_, *map, limits);
}

}  // namespace coterie::shard
