// See name_inheritance.h.
#include "coterie/server/shard/moves/name_inheritance.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

void NameInheritance::turn(Instant now) {
  constexpr Duration look_interval = milliseconds(100);
  if (now >= look_at_) {
    look_at_ = now + look_interval;
    const node::Catalog* control = groups_.catalog();
    if (control != nullptr && control->data().shard != nullptr &&
        groups_.leader(state::control_group) == groups_.self()) {
      look(groups_.snapshot(state::control_group)->data());
    } else {
      heirs_.clear();
    }
  }
  if (!std::exchange(is_sending_, false)) return;
  for (const auto& [group, heir] : heirs_) {
    if (heir->transfer == nullptr) continue;
    heir->transfer->turn();
    if (heir->transfer->iteration_ended()) heir->stage = Heir::Stage::served;
    if (heir->transfer->iteration_ended() || !heir->transfer->error().empty())
      heir->transfer.reset();
    is_sending_ = true;
  }
}

// A node has a turn every 100 ms anyway, so look() needs none of its own.
Instant NameInheritance::next_deadline() const {
  Instant next = Instant::never();
  if (!is_sending_) return next;
  for (const auto& [group, heir] : heirs_) {
    if (heir->transfer != nullptr) next = std::min(next, heir->transfer->next_deadline());
  }
  return next;
}

void NameInheritance::look(const state::StateData& control) {
  if (!control.shard->keeps_names) return ask_control_group(state::MergeNames{.completes = true});
  const state::ShardMap& map = *control.shard->map;
  const bool has_slots = control.shard->owned.any();
  std::erase_if(heirs_, [&](const auto& one) {
    const state::GroupRecord* group = map.find(one.first);
    return group == nullptr || group->identity != one.second->identity;
  });
  for (const state::GroupRecord& group : map.groups) {
    if (group.id != state::control_group &&
        (!group.slots.empty() || (group.identity && !has_slots)))
      serve(group, control);
  }
  const auto is_served = [](const auto& one) { return one.second->stage == Heir::Stage::served; };
  if (!has_slots && control.once.memory_bytes() + control.fences.memory_bytes() > 0 &&
      std::ranges::all_of(heirs_, is_served))
    ask_control_group(state::DropNames{});
}

void NameInheritance::serve(const state::GroupRecord& group, const state::StateData& control) {
  using enum Heir::Stage;
  std::shared_ptr<Heir>& heir = heirs_[group.id];
  if (heir == nullptr) heir = std::make_shared<Heir>();
  heir->identity = group.identity;
  if (heir->stage == served) return;
  const node::StateSnapshot replica = groups_.snapshot(group.id);
  if (replica != nullptr && replica->data().shard != nullptr && replica->data().shard->keeps_names)
    heir->stage = served;
  if (!groups_.leader(group.id)) return;
  if (heir->stage == unknown) {
    heir->stage = asked;
    const auto on_reply = [weak = std::weak_ptr(heir)](Response reply) {
      const auto keeps = GroupReply<uint64_t>(std::move(reply)).answer;
      if (const auto own = weak.lock())
        own->stage = !keeps ? unknown : *keeps == 1 ? served : lacking;
    };
    send_operation(groups_, group.id, state::MergeNames{}, on_reply);
  } else if (heir->stage == lacking && heir->transfer == nullptr) {
    heir->transfer = std::make_unique<NameTransfer>(groups_, group.id, piece_work_);
    heir->transfer->begin_iteration(control);
    is_sending_ = true;
  }
}

void NameInheritance::ask_control_group(const state::Operation& operation) {
  if (!control_call_.expired()) return;
  const auto call = std::make_shared<bool>();
  control_call_ = call;
  send_operation(groups_, state::control_group, operation, [call](const Reply& /*reply*/) {});
}

}  // namespace coterie::shard
