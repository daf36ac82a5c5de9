// See node_groups.h. What a new map changes for this node's links, replicas and messages.
#include <utility>
#include <vector>

#include "coterie/server/shard/groups/node_groups.h"

namespace coterie::shard {

namespace {

std::vector<GroupId> groups_in_doubt(const state::ShardMap& map) {
  std::vector<GroupId> groups;
  for (const state::GroupRecord& group : map.groups) {
    if (group.repair == state::GroupRecord::Repair::recovered) groups.push_back(group.id);
  }
  if (!map.awaits_repair(state::control_group)) return groups;
  for (const state::SlotMove& move : map.moves) groups.push_back(move.from);
  return groups;
}

}  // namespace

void NodeGroups::adopt_map(std::shared_ptr<const state::ShardMap> map) {
  if (map_) reconciler_.note_forgotten_groups(*map_, *map);
  if (map_ && map->version == map_->version + 1) {
    // A group that is dropped before it is founded says no last word, but it has published nothing.
    for (const state::GroupRecord& record : map_->groups) {
      GroupLink* link = find_link(record.id);
      if (link != nullptr && !record.identity && record.slots.empty() && !map->find(record.id))
        link->note_unused_group();
    }
  }
  in_doubt_ = groups_in_doubt(*map);
  for (const state::GroupRecord& record : map->groups) drop_outdated_link(record);
  const GroupId known = map_ ? map_->last_group : state::control_group;
  replaced_maps_.push_back(std::exchange(map_, std::move(map)));
  for (const state::GroupRecord& record : map_->groups) {
    if (record.id != state::control_group) link_to(record.id).follow(record);
  }
  for (const auto& [group, link] : links_) {
    if (has_left(group)) withdraw_unsent_calls(*link);
  }
  replicas_.follow(*map_);
  heartbeat_exchange_.follow(*map_);
  control_.divert_messages([this](const state::Published& one, Index entry, const auto& follows) {
    messages_.receive(state::control_group, {entry, {one}, follows}, world_.now().monotonic);
  });
  for (GroupId group(2); group <= map_->last_group; group = group.next()) {
    if (has_left(group) && find_link(group) == nullptr) messages_.forget(group, group <= known);
  }
  tend_at_ = Instant{INT64_MIN};
  world_.want_turn();
}

}  // namespace coterie::shard
