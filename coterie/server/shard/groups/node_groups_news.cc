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
  const state::State* control = control_.local_state();
  if (control == nullptr || ++tends_ % tends_between != 0) return;
  highest_revision_ = control->data().revision;
  for (const auto& [group, link] : links_) {
    if (link->status() != nullptr)
      highest_revision_ = std::max(highest_revision_, link->status()->status.revision);
  }
}

// It goes into the same entry as the write that follows.
void NodeGroups::send_news(GroupId group) {
  const state::State* control = control_.local_state();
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
        [this, group](const Reply& reply) {
          if (!is_error(reply)) return;
          messages_.repeat_news_for(group);
          revisions_told_.erase(group);
        });
}

// While its entry is being applied.
void NodeGroups::on_control_message(const state::Published& message) {
  const state::State* control = control_.local_state();
  Notices notices{control != nullptr ? control->applied() : Index(), {message}};
  if (control != nullptr && control->data().shard != nullptr)
    notices.follows = control->data().shard->messages_followed;
  messages_.receive(state::control_group, notices, world_.now().monotonic);
}

void NodeGroups::release_messages() {
  if (const state::State* control = control_.local_state()) {
    messages_.advance(state::control_group, control->applied());
    if (const auto& shard = control->data().shard) messages_.know_users(shard->catalog_version);
  }
  if (messages_.holds_any()) messages_.turn(world_.now().monotonic);
}

}  // namespace coterie::shard
