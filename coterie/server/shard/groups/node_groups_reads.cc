// See node_groups.h: which replica answers a read.
#include <algorithm>
#include <optional>
#include <utility>

#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/data/key_events.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::shard {

namespace {

// None: the read is linearizable.
std::optional<StaleBound> stale_bound_in(GroupId group, const GroupRead& read) {
  if (!read.stale) return std::nullopt;
  if (read.bounds == nullptr) return StaleBound();
  if (read.bounds->lacks_groups) return std::nullopt;
  const node::GroupIndexes& indexes = read.bounds->after_in_groups;
  const auto after = indexes.find(group);
  return StaleBound{read.bounds->staleness, after != indexes.end() ? after->second : Index()};
}

}  // namespace

// False: the read is for the link.
bool NodeGroups::read_here(GroupId group, const GroupRead& read, const RemoteRead& remote) {
  DataGroup* replica = find(group) != nullptr ? replicas_.find(group) : nullptr;
  if (replica == nullptr || !replica->can_read(read.catalog)) return false;
  // Only the leader's stream has reads and later changes in their order, as tracking needs them.
  const state::Activity* activity = clients_.key_activity();
  if (activity != nullptr && activity->lists_accesses && clients_.tracks_keys(read.ticket))
    return false;
  // A replica that is still catching up serves only if there is no leader.
  const bool stale = remote.stale && replica->service().keeps(*remote.stale) &&
                     (replica->freshness().complete_at || !leader(group));
  // Only the leader can publish to all nodes that a key was missed.
  if (!stale && (!read.at_any_replica || replica->publishes_misses() ||
                 !replica->keeps_up(time_of_calls().monotonic)))
    return false;
  replica->read_for(remote.number, read, stale, remote.no_touch);
  return true;
}

CallId NodeGroups::read(GroupId group, const GroupRead& read, Done done) {
  Call call{group, read.command->number, std::move(done), read.ticket};
  call.further_tickets.assign(read.further_tickets.begin(), read.further_tickets.end());
  if (group == state::control_group) {
    return expect(
        control_.read(*read.command, read.db, read.args, read.stale, read.caller, read.connection),
        std::move(call));
  }
  if (turns_away(group, *read.command))
    return refuse(std::move(call), answer_of_removed_group(read.command->number));
  const CallId id = tickets_.take();
  const state::Activity* activity = clients_.key_activity();
  RemoteRead remote{.number = id,
                    .catalog = read.catalog,
                    .no_touch = activity != nullptr && activity->not_touching.contains(read.ticket),
                    .stale = stale_bound_in(group, read)};
  if (!read_here(group, read, remote)) {
    const node::Catalog* control = control_.catalog();
    if (control != nullptr && control->settings().tiering) remote.connection = read.connection;
    PayloadBuilder command;
    state::encode_command(command, read.command->number, read.db, read.args, read.caller);
    remote.command = command.take();
    link_to(group).read(std::move(remote), time_of_calls());
  }
  return expect(id, std::move(call));
}

node::GroupIndexes NodeGroups::group_indexes() const {
  node::GroupIndexes indexes;
  for (const auto& [group, link] : links_) indexes[group] = link->reached();
  return indexes;
}

}  // namespace coterie::shard
