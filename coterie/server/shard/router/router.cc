// See router.h.
#include "coterie/server/shard/router/router.h"

#include <map>

#include "coterie/base/features.h"
#include "coterie/server/shard/groups/cluster_copies.h"
#include "coterie/server/shard/groups/subscriber_relay.h"
#include "coterie/server/shard/router/lanes.h"
#include "coterie/server/state/commands/publish.h"

namespace coterie::shard {

node::Ticket Router::write(node::Asker asker, const state::CommandDefinition& definition,
                           uint8_t db, Words args, state::Caller caller) {
  if (uses_lanes() && definition.number == state::number::count_subscribers &&
      control_.local_state() != nullptr &&
      state::relays_subscribers(control_.local_state()->data())) {
    const node::Ticket ticket = control_.take_ticket();
    subscribers_->report(ticket, args);
    return ticket;
  }
  if (!uses_lanes() || asker.connection == 0) return control_.write(definition, db, args, caller);
  const node::Ticket ticket = control_.take_ticket();
  lanes_->write(ticket, asker, definition, db, args, caller);
  return ticket;
}

node::Ticket Router::read(node::Asker asker, const state::CommandDefinition& definition, uint8_t db,
                          Words args, bool stale, state::Caller caller) {
  if (!uses_lanes() || asker.connection == 0)
    return control_.read(definition, db, args, stale, caller, asker.connection);
  const node::Ticket ticket = control_.take_ticket();
  lanes_->read(ticket, asker, definition, db, args, stale, caller);
  return ticket;
}

void Router::cancel(node::Ticket ticket) {
  if (lanes_ == nullptr || (!lanes_->cancel(ticket) && !copies_->cancel(ticket)))
    control_.cancel(ticket);
}

std::optional<node::Recalled> Router::recall(node::Ticket ticket) {
  if (lanes_ != nullptr) return lanes_->recall(ticket);
  return control_.replica() == nullptr ? std::nullopt : control_.replica()->recall(ticket);
}

bool Router::unblock(node::Ticket ticket) {
  return (lanes_ != nullptr && (lanes_->unblock(ticket) || copies_->unblock(ticket))) ||
         control_.unblock(ticket);
}

node::Ticket Router::await_reports() {
  if (!uses_lanes()) return 0;
  const node::Ticket ticket = control_.take_ticket();
  lanes_->await_reports(ticket);
  return ticket;
}

std::optional<node::GroupIndexes> Router::group_indexes() const {
  return lanes_ != nullptr ? lanes_->group_indexes() : std::nullopt;
}

uint64_t Router::pending_bytes() const {
  return control_.pending_bytes() + (lanes_ != nullptr ? lanes_->pending_bytes() : 0);
}

size_t Router::arguments_max() const {
  const node::Replica* replica = control_.replica();
  const bool raised =
      replica != nullptr && level_has(replica->level_of_next_write(), Feature::many_arguments);
  return raised ? state::batch_arguments_max : state::batch_arguments_max_level_1;
}

void Router::take_back_refused(node::Group::Answers& replies) {
  if (lanes_ == nullptr) return;
  std::map<node::Ticket, state::RoutedOutcome> refused;  // in the order in which they were asked
  std::erase_if(replies, [&](const auto& one) {
    RoutedReply reply(one.second);
    return reply.answer && refused.emplace(one.first, *std::move(reply.answer)).second;
  });
  for (const auto& [ticket, refusal] : refused) lanes_->adopt(ticket, refusal);
}

}  // namespace coterie::shard
