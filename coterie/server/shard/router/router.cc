// See router.h.
#include "coterie/server/shard/router/router.h"

#include <map>

#include "coterie/base/features.h"
#include "coterie/server/shard/groups/replica_waits.h"
#include "coterie/server/shard/groups/subscriber_relay.h"
#include "coterie/server/state/commands/publish.h"

namespace coterie::shard {

bool Router::relays_subscribers() const {
  return subscribers_ != nullptr && port_.refusal().empty() && groups_.catalog() != nullptr &&
         state::relays_subscribers(groups_.catalog()->data());
}

node::Ticket Router::write(node::Asker asker, const state::CommandDefinition& definition,
                           uint8_t db, Words args, state::Caller caller) {
  const node::Ticket ticket = tickets_.take();
  if (definition.number == state::number::count_subscribers && relays_subscribers()) {
    subscribers_->report(ticket, args);
  } else {
    queues_.submit({ticket, node::GroupRequest::Way::log, &definition, db, args, caller}, asker);
  }
  return ticket;
}

node::Ticket Router::read(node::Asker asker, const state::CommandDefinition& definition, uint8_t db,
                          Words args, bool stale, state::Caller caller) {
  const node::Ticket ticket = tickets_.take();
  queues_.submit({ticket, node::GroupRequest::way_of_read(stale), &definition, db, args, caller,
                  asker.connection},
                 asker);
  return ticket;
}

// Connections also wait under tickets that are in no connection queue, as for WAIT and EVENTUAL.
void Router::cancel(node::Ticket ticket) {
  if (!queues_.cancel(ticket) && !replica_waits_.cancel(ticket)) port_.cancel(ticket);
}

bool Router::unblock(node::Ticket ticket) {
  return queues_.unblock(ticket) || replica_waits_.unblock(ticket) || port_.unblock(ticket);
}

node::Ticket Router::await_reports() {
  if (groups_.map() == nullptr || !port_.refusal().empty()) return 0;
  const node::Ticket ticket = tickets_.take();
  queues_.await_reports(ticket);
  return ticket;
}

}  // namespace coterie::shard
