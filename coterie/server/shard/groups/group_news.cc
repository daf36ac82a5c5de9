// See group_news.h.
#include "coterie/server/shard/groups/group_news.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/sharding/shard_map.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

void GroupNews::compare_revisions() {
  constexpr unsigned tends_between = 5;
  if (groups_.catalog() == nullptr || ++tends_ % tends_between != 0) return;
  highest_revision_ = groups_.summary(state::control_group).revision;
  for (const auto& [group, link] : links_) {
    if (link->status() != nullptr)
      highest_revision_ = std::max(highest_revision_, link->status()->status.revision);
  }
}

void GroupNews::send_to(GroupId group) {
  const state::ShardMap* map = groups_.map();
  if (map == nullptr || (group == state::control_group && map->groups[0].slots.empty())) return;
  state::Heard news{messages_.take_news_for(group)};
  // A new group gets its revision with its first slots. If their log time is far ahead, an earlier
  // revision would make COTERIE RESETTIME take their keys for older than that leap.
  const state::GroupRecord* record = map->find(group);
  if (record != nullptr && !record->slots.empty() &&
      std::exchange(revisions_told_[group], highest_revision_) < highest_revision_) {
    const auto link = links_.find(group);
    const HeardStatus* heard = link == links_.end() ? nullptr : link->second->status();
    if (heard == nullptr || heard->status.revision < highest_revision_)
      news.revision = highest_revision_;
  }
  if (news.messages.empty() && !news.revision) return;
  const Payload bytes = state::encode(state::Operation(std::move(news)));
  const std::string_view argument = bytes.view();
  groups_.write(group, *state::command_by_number(state::number::shard_operation), {&argument, 1},
                [this, group](const Response& reply) {
                  if (!is_error(reply)) return;
                  messages_.repeat_news_for(group);
                  revisions_told_.erase(group);
                });
}

void GroupNews::release_messages() {
  if (const node::Catalog* control = groups_.catalog()) {
    messages_.advance(state::control_group, groups_.summary(state::control_group).applied);
    if (const auto& shard = control->data().shard) messages_.know_users(shard->catalog_version);
  }
  if (messages_.holds_any()) messages_.turn(groups_.now().monotonic);
}

}  // namespace coterie::shard
