// One replica of a data group on this node: a node::Node, the world in which it runs, and the service
// through which links reach it.
//
// Deleting it takes many operations of the disk. The first makes the file `g7-removed`, and a start that
// finds this file finishes the deletion. So what is left of a replica never runs again.
#pragma once

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "coterie/server/node/node.h"
#include "coterie/server/shard/groups/group_link.h"
#include "coterie/server/shard/groups/group_service.h"
#include "coterie/server/shard/groups/group_world.h"
#include "coterie/server/state/data/activity.h"

namespace coterie::shard {

// Rosters want an address for each member. This one is never dialled.
std::string address_in_group(NodeId node);

// What all replicas of a node share. Everything that it refers to outlives them.
struct ReplicaHost {
  world::World& world;
  Courier& courier;
  const node::Node& control;
  node::NodeOptions options;  // those of the control group
  node::NodeParameters parameters = {};
};

class GroupReplica final : private node::ClientSink {
 public:
  // `found`: as for GroupWorld.
  GroupReplica(const ReplicaHost& host, GroupId group, std::vector<world::FileInfo> found);
  ~GroupReplica() override;
  // Starts the node, or goes on with a deletion. `record`: nullptr if no map is known that has one.
  Result<void> open(const state::GroupRecord* record);
  // Tells the node where to look for its peers.
  void follow(const state::GroupRecord& record);
  void apply_parameters();

  // nullptr: it is being deleted. Whoever changes the node must touch() it.
  node::Node* node() { return node_.get(); }
  const node::Node* node() const { return node_.get(); }
  void touch() { world_.touch(); }
  GroupService& service() { return service_; }
  bool serves() const { return node_ && service_.serves(); }

  // A stale read from this replica's state. False: it cannot serve that now.
  bool read_locally(CallId call, const GroupRead& read);
  // As node::Gateway::save, and answered like such a read. False: it has nothing to save yet.
  bool save(CallId call);
  void cancel_read(CallId call);
  void take_answers(GroupLink::Answers& answers);

  // Does nothing unless the replica was touched or a time has come.
  void end_turn(Instant now);
  Instant next_deadline() const;
  void shut_down();
  bool has_ended() const { return !node_ || has_ended_ || world_.waits_for_room(); }

  // Ends the node at once, and deletes its files. Its reads are refused as `moved`.
  void remove();
  bool is_deleted() const { return deleted_; }

 private:
  void on_reply(node::Ticket ticket, Reply reply) override;
  void on_published(const Payload&, const Payload&) override {}  // the service has seen it
  state::Activity* key_activity() override { return &service_.activity(); }
  state::Observer* observer() override { return &service_.observer(); }
  void on_key_accesses() override;

  node::NodeOptions options_for(const state::GroupRecord* record);
  void delete_files();

  const ReplicaHost& host_;
  const GroupId group_;
  GroupWorld world_;
  GroupService service_;
  std::unique_ptr<node::Node> node_;
  std::map<node::Ticket, CallId> local_reads_;  // both rise
  GroupLink::Answers answers_;
  bool has_ended_ = false;
  bool deleting_ = false;  // operations of the disk are under way
  bool deleted_ = false;
  Instant delete_at_{INT64_MIN};
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace coterie::shard
