// See outages.h.
#include "coterie/server/shard/groups/outages.h"

#include <utility>

#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::shard {

void Outages::observe(const Groups& groups, Instant now) {
  if (now - observed_at_ < patience_ / 20) return;
  observed_at_ = now;
  const std::map<GroupId, Instant> before = std::exchange(leaderless_since_, {});
  for (const state::GroupRecord& group : groups.map()->groups) {
    if (groups.leader(group.id)) continue;
    const auto known = before.find(group.id);
    leaderless_since_[group.id] = known == before.end() ? now : known->second;
  }
}

bool Outages::is_down(GroupId group) const {
  const auto found = leaderless_since_.find(group);
  return found != leaderless_since_.end() && observed_at_ - found->second >= patience_;
}

}  // namespace coterie::shard
