// A node of a BareCluster (bare_cluster.h). It has the real router, resolver, mover, controller and repair of slots.
// What they ask of the groups waits in its links, until the cluster takes it. Its copy of the control group lags.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>

#include "coterie/server/shard/moves/mover.h"
#include "coterie/server/shard/moves/slot_repair.h"
#include "coterie/server/shard/placement/controller.h"
#include "coterie/server/shard/router/connection_queues.h"
#include "coterie/tools/trial/shards/bare/bare_log.h"

namespace coterie::trial {

struct BareGroup {
  BareLog log;
  NodeId leader;
  Instant down_until = {0};
  uint64_t refusals = 0;  // of the next questions of resolvers
};

// What all nodes can see. Only the cluster changes the groups.
struct BareWorld {
  struct Message {
    NodeId from, to;
    shard::Topic topic;
    Payload bytes;
  };

  Instant now{1};
  std::map<GroupId, BareGroup> groups = {};
  std::deque<Message> messages = {};
  std::set<NodeId> dead = {};
  uint64_t deaths = 0;
  shard::ClusterFacts facts = {};
  shard::RouterOptions router = {};
  shard::BatchLimits batches = {};
  std::string wrong = {};  // the first failure; empty: there is none

  void fail(std::string reason) {
    if (wrong.empty()) wrong = std::move(reason);
  }
};

class BareNode final : public shard::Groups {
 public:
  struct Call {
    shard::CallId id = 0;
    Payload command = {};  // empty: it ends the wait of the call with this id
    Instant asked = {};
    uint64_t catalog = 0;  // of a read
  };
  // Either a new state of the control group, or a reply.
  struct Arrival {
    node::StateSnapshot control = nullptr;
    shard::CallId call = 0;
    node::Response reply = {};
  };
  struct Link {
    std::deque<Call> writes, reads;
    std::deque<Arrival> arrivals;
    SessionId session;
    std::map<uint64_t, shard::CallId> waiting;  // by number
    Instant held_until = {0};
  };

  // `world` outlives it. `run`: as in RouterOptions.
  BareNode(BareWorld& world, NodeId id, uint64_t run);

  void take(const Arrival& arrival);
  void take(const BareWorld::Message& message);
  void turn();
  Instant next_deadline() const;

  std::map<GroupId, Link> links;
  Instant paused_until = {0};
  shard::ConnectionQueues& queues() { return queues_; }

  shard::CallId write(GroupId group, const state::CommandDefinition& command,
                      std::span<const std::string_view> args, shard::Done done,
                      std::span<const uint64_t> tickets) override;
  shard::CallId read(GroupId group, const shard::GroupRead& read, shard::Done done) override;
  void cancel(shard::CallId call) override;
  bool unblock(shard::CallId call) override;
  const state::ShardMap* map() const override { return state::shard_map(control_->data()); }
  const node::Catalog* catalog() const override { return &catalogs_.newest(control_->data()); }
  node::StateSummary summary(GroupId group) const override;
  node::StateSnapshot snapshot(GroupId group) const override;
  Reply speculate(GroupId group, const state::Speculate& request) const override;
  std::shared_ptr<const void> register_move(GroupId group,
                                            const std::function<void()>& drop) override;
  std::vector<GroupId> led_here() const override;
  NodeId leader(GroupId group) const override;
  bool has_lost(NodeId node) const override { return world_.dead.contains(node); }
  uint64_t links_lost() const override { return world_.deaths; }
  void send(NodeId to, shard::Topic topic, Payload message) override;
  void listen(shard::Topic topic, Listener listener) override;
  NodeId self() const override { return id_; }
  Now now() const override { return {world_.now, {}}; }

 private:
  struct OpenCall {
    GroupId group;
    shard::Done done;
  };

  const state::State* replica(GroupId group) const;  // nullptr: it has none

  BareWorld& world_;
  const NodeId id_;
  node::StateSnapshot control_;
  mutable node::CatalogPublisher catalogs_;
  shard::CallId last_call_ = 0;
  std::map<shard::CallId, OpenCall> calls_;
  std::map<shard::Topic, Listener> listeners_;
  shard::ConnectionQueues queues_;
  shard::Mover mover_;
  shard::SlotRepair repair_;
  shard::Controller controller_;
};

}  // namespace coterie::trial
