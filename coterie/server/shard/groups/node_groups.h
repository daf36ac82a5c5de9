// The Groups of a real node: the control group, this node's replicas of data groups,
// and its links to all data groups. Until it knows a map it only passes calls on to the control group.
//
// A turn ends in four steps, with the users of Groups in between (host/node.cc). Messages to this node
// itself are delivered between the steps, so a local leader costs no further turn.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "coterie/server/shard/groups/deadline_extensions.h"
#include "coterie/server/shard/groups/group_link.h"
#include "coterie/server/shard/groups/group_news.h"
#include "coterie/server/shard/groups/group_status.h"
#include "coterie/server/shard/groups/groups.h"
#include "coterie/server/shard/groups/heartbeat_exchange.h"
#include "coterie/server/shard/groups/local_delays.h"
#include "coterie/server/shard/groups/map_file.h"
#include "coterie/server/shard/groups/reconciler.h"
#include "coterie/server/shard/groups/replicas.h"

namespace coterie::shard {

class NodeGroups final : public Groups, public GroupStatuses, private Transport {
 public:
  // The arguments of one write. A block, and the entry that holds it, must fit into a frame.
  static constexpr size_t write_bytes_max = world::frame_bytes_max - (2u << 20);

  // `held` has `control`, and gets the data groups. `clients` gets what those publish. All outlive it.
  NodeGroups(world::World& world, node::GroupMap& held, node::ControlGroup& control,
             node::ClientSink& clients, node::Tickets& tickets);
  // Reads the directory; before the first turn.
  Result<void> open();

  // Groups
  CallId write(GroupId group, const state::CommandDefinition& command,
               std::span<const std::string_view> args, Done done,
               std::span<const uint64_t> tickets = {}) override;
  CallId read(GroupId group, const GroupRead& read, Done done) override;
  void cancel(CallId call) override;
  bool unblock(CallId call) override;
  void divert_traces(CallId call, TraceTaker&& taker) override;
  bool is_distant(NodeId node) const override { return world_.network().latency(node).is_distant; }
  Duration round_trip_to(NodeId node) const override {
    return world_.network().latency(node).round_trip;
  }
  bool has_lost(NodeId node) const override { return lost_.contains(node); }
  uint64_t links_lost() const override { return links_lost_; }
  const state::ShardMap* map() const override { return map_.get(); }
  const node::Catalog* catalog() const override { return control_.catalog(); }
  node::StateSummary summary(GroupId group) const override;
  node::StateSnapshot snapshot(GroupId group) const override;
  Reply speculate(GroupId group, const state::Speculate& request) const override {
    return find(group)->speculate(request);
  }
  std::shared_ptr<const void> register_move(GroupId group,
                                            const std::function<void()>& drop) override {
    return find(group)->add_frozen_copy(node::FrozenCopies::Use::slot_move, drop);
  }
  node::GroupIndexes group_indexes() const override;
  bool all_quiescent() const override {
    return replicas_.all_quiescent() && map_ && map_->groups[0].slots.empty();
  }
  std::vector<GroupId> led_here() const override;
  NodeId leader(GroupId group) const override;
  bool has_full_disks(GroupId group) const override;
  Payload heard_budget(GroupId group) const override {
    const HeardStatus* heard = status_of(group);
    return heard == nullptr ? Payload() : heard->status.budget;
  }
  uint64_t memory_ceiling_of(NodeId node) const override {
    return control_.memory_ceiling_of(node);
  }
  Duration slow_sync() const override { return extensions_.slow_sync(); }
  Duration busy_time(NodeId peer) const override { return extensions_.busy_time(peer); }
  void tell_of_work() override { extensions_.tell_of_work(); }
  node::MemoryPressure memory_pressure() const override { return control_.pressure(); }
  void send(NodeId to, Topic topic, Payload message) override;
  void listen(Topic topic, Listener listener) override;
  NodeId self() const override { return control_.options().node; }
  Now now() const override { return world_.now(); }

  // GroupStatuses
  const HeardStatus* status_of(GroupId group) const override;
  std::vector<GroupId> held_here() const override;
  std::optional<node::NodeStatus> replica_status(GroupId group) const override;

  // Of a data group or the control group. nullptr: this node has no replica of it.
  node::Group* find(GroupId group) const;
  node::Tickets& tickets() { return tickets_; }
  const node::ControlGroup& control() const { return control_; }
  const Replicas& replicas() const { return replicas_; }

  // Saves all replicas of this node, as node::Group::save does one. `done` gets OK, or the error of
  // one that has failed. False: the node is in no cluster yet.
  bool save(Done done);

  // Takes over the control group's map if that is newer. Cheap.
  void follow_map();

  void on_frame(NodeId from, Payload frame);  // REQUIRES: node::has_envelope(frame)
  void on_link(NodeId peer, world::LinkChange change);
  DeadlineExtensions& extensions() { return extensions_; }
  void take_control_replies(node::Group::Answers& replies);  // leaves those that answer no call

  // Takes in what has arrived, runs the timers, and calls those who wait.
  void begin_turn();
  // Sends the calls so far, and ends the turns of the data groups. The control group's comes next.
  void run_replicas();
  // Calls those who wait.
  void take_replies();
  // Sends the calls that were made since. Returns when the next turn is due.
  Instant finish_turn();

  // From now on it gives up its leaderships, and makes no replica.
  void begin_to_stop();
  bool idle() const;  // no call to a data group is under way, except those that wait in its state
  // From now on no request reaches a data group, because the node would not see its reply.
  void stop_calling() { calls_stopped_ = true; }

 private:
  struct Call {
    GroupId group;
    uint16_t command = 0;
    Done done;
    node::Ticket ticket = 0;  // of its first command
    std::vector<node::Ticket> further_tickets = {};
    TraceTaker takes_traces = {};
  };
  struct Received {
    NodeId from;
    GroupId group;
    ClusterId identity;
    GroupMessage message;
    LinkRequests requests = {};  // these three from hand_over()
    LinkEvents events = {};
    std::shared_ptr<OwnReplies> own_replies = {};
  };

  void post(NodeId to, GroupId group, ClusterId identity, GroupMessage message) override;
  void hand_over(GroupId group, ClusterId identity, ToService stream,
                 LinkRequests requests) override;
  void hand_over(GroupId group, ClusterId identity, ToLink stream, LinkEvents events) override;
  void hand_over(GroupId group, ClusterId identity, OwnReplies replies) override {
    inbox_.push_back({self(),
                      group,
                      identity,
                      ToLink(),
                      {},
                      {},
                      std::make_shared<OwnReplies>(std::move(replies))});
  }
  bool is_congested(NodeId to) const override;

  void adopt_map(std::shared_ptr<const state::ShardMap> map);
  void withdraw_unsent_calls(GroupLink& link);
  void abandon_calls(GroupId group);
  void drop_outdated_link(const state::GroupRecord& record);
  bool has_left(GroupId group) const;
  bool turns_away(GroupId group, const state::CommandDefinition& command) const;
  node::Ticket ticket_of(CallId call, uint64_t position) const;
  GroupLink& link_to(GroupId group);
  GroupLink* find_link(GroupId group) const;
  bool read_here(GroupId group, const GroupRead& read, const RemoteRead& remote);
  CallId expect(CallId id, Call call);
  static Reply answer_of_removed_group(uint16_t command);
  CallId refuse(Call call, Response reply);
  Now time_of_calls();
  void deliver_inbox();
  void take_local_answers();
  void deliver(Received&& received, Now now);
  void deliver_to_link(Received&& received, Now now);
  void call_back();
  void tend(Instant now);

  world::World& world_;
  const node::GroupMap& held_;
  node::ControlGroup& control_;
  node::ClientSink& clients_;
  node::Tickets& tickets_;
  MapFile file_{world_};
  ClusterId cluster_of_file_;
  std::shared_ptr<const state::ShardMap> map_;
  bool map_is_copy_ = false;
  std::vector<std::shared_ptr<const state::ShardMap>> replaced_maps_;  // of this turn
  std::vector<GroupId> in_doubt_;  // until their repair, these may hold slots that have moved away
  GroupLink::Answers answers_;
  GroupLink::Answers local_answers_;  // of the groups of this node, on their way to `answers_`
  LocalDelays delays_{control_.options().local_delay};
  NodeHeartbeats heartbeats_{
      {control_.options().replica.raft.heartbeat_interval, control_.election_timeout()}};
  Replicas replicas_;
  Reconciler reconciler_{*this, *this, control_, replicas_};
  MessageOrder messages_{clients_, control_.options().replica.request_timeout / 2};
  GroupLinks links_;
  GroupNews news_{*this, links_, messages_};
  DeadlineExtensions extensions_{world_, *this, control_, replicas_, links_};
  HeartbeatExchange heartbeat_exchange_{world_, control_, heartbeats_, replicas_, links_};
  uint64_t run_ = 0;  // drawn when the first link is made
  boost::unordered_flat_map<CallId, Call> calls_;
  std::vector<Received> inbox_;
  std::map<Topic, Listener> listeners_;
  std::optional<Now> calls_at_;  // of this turn
  Instant tend_at_{INT64_MIN};
  bool control_was_called_ = false;  // since its last turn
  bool stopping_ = false;
  bool calls_stopped_ = false;
  std::set<NodeId> lost_;
  uint64_t links_lost_ = 0;
};

}  // namespace coterie::shard
