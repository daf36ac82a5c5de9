// See node_groups.h: what a node tells each group about the others (state::Heard).
#include <algorithm>
#include <utility>

#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/sharding/shard_map.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

// Once in each tend_interval.
void NodeGroups::compare_revisions() {
  constexpr unsigned tends_between = 5;
  if (!control_.is_enrolled() || ++tends_ % tends_between != 0) return;
  highest_revision_ = control_.summary().revision;
  for (const auto& [group, link] : links_) {
    if (link->status() != nullptr)
      highest_revision_ = std::max(highest_revision_, link->status()->status.revision);
  }
}

// It goes into the same entry as the write that follows.
void NodeGroups::send_news(GroupId group) {
  const node::Catalog* control = control_.catalog();
  if (!map_ || control == nullptr || !control->has(Feature::channels_in_slots) ||
      (group == state::control_group && map_->groups[0].slots.empty()))
    return;
  state::Heard news{messages_.take_news_for(group)};
  // A new group gets its revision with its first slots. If their log time is far ahead, an earlier
  // revision would make COTERIE RESETTIME take their keys for older than that leap.
  const state::GroupRecord* record = map_->find(group);
  if (record != nullptr && !record->slots.empty() &&
      std::exchange(revisions_told_[group], highest_revision_) < highest_revision_) {
    const HeardStatus* heard = status_of(group);
    if (heard == nullptr || heard->status.revision < highest_revision_)
      news.revision = highest_revision_;
  }
  if (news.messages.empty() && !news.revision) return;
  const Payload bytes = state::encode(state::Operation(std::move(news)));
  const std::string_view argument = bytes.view();
  write(group, *state::command_by_number(state::number::shard_operation), {&argument, 1},
        [this, group](const Response& reply) {
          if (!is_error(reply)) return;
          messages_.repeat_news_for(group);
          revisions_told_.erase(group);
        });
}

void NodeGroups::release_messages() {
  if (const node::Catalog* control = control_.catalog()) {
    messages_.advance(state::control_group, control_.summary().applied);
    if (const auto& shard = control->data().shard) messages_.know_users(shard->catalog_version);
  }
  if (messages_.holds_any()) messages_.turn(world_.now().monotonic);
}

}  // namespace coterie::shard
