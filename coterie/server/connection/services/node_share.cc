// See node_share.h.
#include "coterie/server/connection/services/node_share.h"

#include <algorithm>

#include "coterie/server/connection/topology/topology.h"
#include "coterie/server/node/messages/shards.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/publish.h"
#include "coterie/server/state/sharding/slot_keys.h"

namespace coterie::server {

void NodeShare::turn() {
  if (!context_.settings().has_cluster_port) return;
  update_primaries_if_due(context_, primaries_);
  const node::Catalog* catalog = context_.view().catalog();
  if (catalog == nullptr || primaries_.version() == 0) return;
  repetitions_.follow(catalog->data(), context_.now().monotonic);
  if (catalog->has(Feature::claimed_events)) claim_events();
}

// The reply does not matter: a claim is repeated until its message has arrived.
void NodeShare::claim_events() {
  // The router takes requests without a connection to the control group. No client has these numbers.
  constexpr uint64_t last_connection = UINT64_MAX;
  for (const GroupId group :
       announcers_.take_due(primaries_, context_.node(), context_.now().monotonic)) {
    const state::GroupRecord* record = context_.administration().shards()->map()->find(group);
    if (record == nullptr || record->slots.empty() || !has_recent_map(context_)) continue;
    const std::string key = state::some_key_in(record->slots.front().first);
    const std::string claim = Announcers::claim(group, context_.node());
    const std::string_view args[] = {key, claim};
    context_.gateway().write({.connection = last_connection - group.value},
                             *state::command_by_number(state::number::claim_events), 0, args, {});
  }
}

std::vector<node::NodeStatus::Database> NodeShare::databases() const {
  std::vector<node::NodeStatus::Database> sums(state::databases);
  for (const GroupId group : primaries_.groups_here()) {
    const node::GroupStatus status = context_.administration().shards()->group_status(group);
    for (size_t db = 0; db < std::min(sums.size(), status.databases.size()); ++db) {
      sums[db].keys += status.databases[db].keys;
      sums[db].expiring += status.databases[db].expiring;
    }
  }
  return sums;
}

void NodeShare::count(GroupId group, const node::RemovedKeys& removed) {
  if (!announces_events_of(group)) return;
  removed_.expired += removed.expired;
  removed_.expired_fields += removed.expired_fields;
  removed_.evicted += removed.evicted;
}

bool NodeShare::announces_events_of(GroupId group) {
  if (!context_.settings().has_cluster_port) return false;
  // The group may have been added in this turn.
  if (!primaries_.primary_of(group)) update_primaries_if_due(context_, primaries_);
  return announcers_.announcer_of(group, primaries_) == context_.node();
}

Reply NodeShare::reply_to_change(state::AtClusterPort meaning, std::span<const std::string> args,
                                 Reply answer) {
  const node::Catalog* catalog = context_.view().catalog();
  if (catalog == nullptr) return answer;
  return repetitions_.reply_to(meaning, args, std::move(answer), catalog->data(),
                               context_.now().monotonic);
}

}  // namespace coterie::server
