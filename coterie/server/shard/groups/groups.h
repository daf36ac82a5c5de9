// How the parts of a node reach the groups of a sharded cluster, whether or not this node holds a replica
// of them. The router, the resolver, the mover and the controller know only this interface.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/reply.h"
#include "coterie/base/time.h"
#include "coterie/server/node/messages/catalog.h"
#include "coterie/server/node/messages/memory_pressure.h"
#include "coterie/server/node/messages/response.h"
#include "coterie/server/node/messages/staleness.h"
#include "coterie/server/node/messages/state_summary.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::shard {

struct CallTrace;  // call_trace.h

using node::Failure;
using node::Response;

// Names a request for cancel() and unblock(). Never 0.
using CallId = uint64_t;
// Called once, in a later turn or later in this one, never from within a call of Groups. It may make
// further calls.
using Done = std::function<void(Response)>;

struct GroupRead {
  const state::CommandDefinition* command = nullptr;
  uint8_t db = 0;
  std::span<const std::string_view> args = {};
  state::Caller caller = {};
  bool stale = false;    // any replica may answer from the state that it has
  uint64_t catalog = 0;  // a group with an older catalog refuses the read as Refusal::behind
  uint64_t ticket = 0;   // of the client's request, for tracking and statistics; 0: there is none
  bool at_any_replica = false;  // the linearizable read needs nothing from the leader alone
  // The bounds of a stale read. If no replica at hand meets them, the read is linearizable.
  const node::ReadBounds* bounds = nullptr;
  std::span<const uint64_t> further_tickets = {};  // for ReadPart::positions
  uint64_t connection = 0;                         // as in node::Reads::submit
};

// Messages between the routers and resolvers of two nodes. They may be lost.
enum class Topic : uint8_t {
  transactions,
  placement,
  moves,
  clients,
  backups,
  disks,
  replica_counts,
  logs,
  loads,
  work,
  reach
};

// While disks are slow, time limits grow by so many syncs. A commit can wait for an earlier write and
// for a new segment. A request can also wait for an election, the new leader's first entry and a session.
inline constexpr int64_t syncs_of_a_commit = 4, syncs_of_a_request = 16;

class Groups {
 public:
  virtual ~Groups() = default;

  // Executes a command through the group's log, exactly once. The writes of this node to one group are applied in the order
  // of the calls. After the request timeout the reply is an error that names the group: CLUSTERDOWN if it
  // was not executed, and UNKNOWN if it may be. A request that waits in the state has no timeout.
  // `tickets`: as in GroupRead, one for each command of a routed request.
  virtual CallId write(GroupId group, const state::CommandDefinition& command,
                       std::span<const std::string_view> args, Done done,
                       std::span<const uint64_t> tickets = {}) = 0;
  // A read is linearizable unless GroupRead::stale is set. Of reads that are asked together, a later one never sees an older
  // state. A read is repeated at new leaders until the request timeout, and then fails with CLUSTERDOWN. If this
  // node's replica takes the read and then cannot serve it, the reply is a RoutedOutcome: ask again.
  virtual CallId read(GroupId group, const GroupRead& read, Done done) = 0;
  // As in node::Gateway. After cancel(), `done` is not called.
  virtual void cancel(CallId call) = 0;
  virtual bool unblock(CallId call) = 0;
  // Sends the traces of a write to a data group to `taker`, before the reply. They then do not reach
  // the node's statistics.
  using TraceTaker = std::function<void(size_t position, CallTrace&&)>;
  virtual void divert_traces(CallId /*call*/, TraceTaker&& /*taker*/) {}

  // The newest map that this node knows. nullptr: the cluster is not sharded. Valid within the turn.
  virtual const state::ShardMap* map() const = 0;
  // As in node::NodeView. The catalog is the control group's. The summary and the snapshot show this node's
  // replica of any group, and are empty if the node has none.
  virtual const node::Catalog* catalog() const = 0;
  virtual node::StateSummary summary(GroupId group) const = 0;
  virtual node::StateSnapshot snapshot(GroupId group) const = 0;
  // Runs the request on this node's replica, without effect. REQUIRES: summary(group).has_keys
  virtual Reply speculate(GroupId group, const state::Speculate& request) const = 0;
  // Registers a frozen copy of moving slots with this node's replica, as node::Durability::register_export does.
  virtual std::shared_ptr<const void> register_move(GroupId group,
                                                    const std::function<void()>& drop) = 0;
  // Whether a majority of the group had full disks when this node last heard. The group's data must not grow then.
  virtual bool has_full_disks(GroupId /*group*/) const { return false; }
  // The state::BudgetReport that the group's leader has last announced. Empty: none.
  virtual Payload heard_budget(GroupId /*group*/) const { return {}; }
  virtual uint64_t memory_ceiling_of(NodeId /*node*/) const { return 0; }  // 0: not known
  // The time of a sync on the cluster's slowest disk (slow_syncs.h). 0: no disk is slow.
  virtual Duration slow_sync() const { return {}; }
  // The time so far in which this node or `peer` (0: any peer) has done long work. A running time limit
  // is extended by as much as this total grows.
  virtual Duration busy_time(NodeId /*peer*/) const { return {}; }
  Duration busy_time() const { return busy_time(NodeId()); }
  // For long work that is spread over many turns. While this is called often, all nodes count this node as busy.
  virtual void tell_of_work() {}
  virtual node::MemoryPressure memory_pressure() const { return node::MemoryPressure::none; }
  // As in node::Gateway.
  virtual node::GroupIndexes group_indexes() const { return {}; }
  // All groups with keys on this node are quiescent, so walks over them find nothing new.
  virtual bool all_quiescent() const { return false; }
  // The groups that this node leads, with the control group.
  virtual std::vector<GroupId> led_here() const = 0;
  virtual NodeId leader(GroupId group) const = 0;  // 0: none is known

  // Both as in world::Latency.
  virtual bool is_distant(NodeId /*node*/) const { return false; }
  virtual Duration round_trip_to(NodeId /*node*/) const { return {}; }
  // The link to that node has closed and is not back, so the node has probably ended.
  virtual bool has_lost(NodeId /*node*/) const { return false; }
  virtual uint64_t links_lost() const { return 0; }  // how often a link has closed

  // `to` may be this node. The receiver's listener gets the message in a later call.
  virtual void send(NodeId to, Topic topic, Payload message) = 0;
  using Listener = std::function<void(NodeId from, const Payload& message)>;
  virtual void listen(Topic topic, Listener listener) = 0;

  virtual NodeId self() const = 0;
  virtual Now now() const = 0;
};

// The map that plans must begin with. After a restart Groups::map() may be a copy without the pins.
// nullptr: this node's replica of the control group has no map yet.
inline const state::ShardMap* applied_map(const Groups& groups) {
  const node::Catalog* control = groups.catalog();
  return control == nullptr ? nullptr : state::shard_map(control->data());
}

}  // namespace coterie::shard
