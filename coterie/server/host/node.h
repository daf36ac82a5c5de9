// A Node is one process of a cluster. It hosts the groups (node/group/group.h), gives each its frames and
// its turns, and owns what they share: the tickets, the links, the router and the status. An unsharded
// cluster is one whose only group is the control group.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "coterie/server/node/control/control_group.h"
#include "coterie/server/node/messages/copy_progress.h"
#include "coterie/server/node/messages/interfaces.h"
#include "coterie/server/shard/groups/clock_watch.h"
#include "coterie/server/shard/router/router.h"

namespace coterie::journal {
class JournaledWorld;
}  // namespace coterie::journal

namespace coterie::shard {
class ClusterBackups;
class ReplicaWaits;
class NodeGroups;
class Placement;
struct Sharding;
}  // namespace coterie::shard

namespace coterie::node {

class Erasures;
class Governor;
class WorldWithPaths;

class Node final : public world::Process,
                   public NodeView,
                   public Administration,
                   public Durability {
 public:
  // Reads the directory. Errors tell the user what to do (another node's directory, an unknown
  // format ...). `world` and `clients` outlive the node.
  static Result<std::unique_ptr<Node>> start(world::World& world, NodeOptions options,
                                             ClientSink& clients);
  ~Node() override;

  Interfaces interfaces() { return {router_.get(), this, this, this, &control_}; }
  const GroupMap& held_groups() const { return held_; }
  ControlGroup& control() { return control_; }
  const ControlGroup& control() const { return control_; }
  // The way to all groups of the cluster, whether this node holds them or not.
  shard::NodeGroups& groups() { return *groups_; }
  const shard::NodeGroups& groups() const { return *groups_; }
  shard::Router& router() { return *router_; }
  size_t frozen_copies() const;  // of its replicas, for backups
  std::vector<CopyProgress> progress_of_copies() const;
  // The syncs that the disk has made for the records of all logs, directly or in the shared journal.
  const DurationHistogram& sync_times() const;

  // As the control group's, but a sharded node that reaches a data group needs no majority there. After a
  // start it also waits, once, until its replicas have caught up, so that a rolling restart takes no
  // second copy from a group.
  std::string not_ready_reason() const;
  std::string full_disk_warning() const;  // empty: no disk that it depends on is full
  // As in Group, for all groups.
  void shut_down(std::function<void()> done);
  void hurry();
  void set_keys(const std::shared_ptr<const store::Keyring>& keys);
  bool misplaced() const;
  bool rejoins() const;

  // world::Process
  void on_frame(NodeId from, Payload frame) override;
  void on_link(NodeId peer, world::LinkChange change) override;
  void on_slow_link(NodeId from) override;
  void on_wake() override {}
  void end_turn() override;

  // NodeView
  const Catalog* catalog() const override { return control_.catalog(); }
  StateSummary summary() const override { return control_.summary(); }
  StateSnapshot snapshot() const override { return control_.snapshot(); }
  bool is_out_of_memory() const override { return control_.is_out_of_memory(); }
  Freshness freshness() const override { return control_.freshness(); }
  Now now() const override { return world_.now(); }
  Instant clock_step_known_at() const override { return clock_watch_.step_known_at(now()); }
  ClusterId cluster() const override { return control_.cluster(); }
  ClusterSize cluster_size() const override { return control_.cluster_size(); }
  NodeId leader() const override { return control_.leader(); }
  std::optional<Duration> drain_grace() const override { return control_.drain_grace(); }
  MemoryPressure memory_pressure() const override;
  NodeStatus status() const override;
  std::optional<uint64_t> state_digest() const override;
  std::vector<GroupDigest> group_digests() const override;

  // Administration
  void set_parameters(const NodeParameters& parameters) override;
  Ticket change_members(const MemberChange& change) override {
    return control_.change_members(change);
  }
  Shards* shards() override;
  bool transfer_leadership(NodeId to) override { return control_.transfer_leadership(to); }
  Ticket ask_others(const std::vector<std::string>& words, Duration timeout) override {
    return control_.ask_others(words, timeout);
  }
  size_t others_in_touch(std::optional<Duration> timeout) const override {
    return control_.others_in_touch(timeout);
  }
  std::function<void(Payload)> defer_answer() override { return control_.defer_answer(); }

  // Durability
  Reply count_replicas(bool synced) const override;
  Ticket await_replicas(const ReplicasWanted& wanted) override;
  std::optional<Ticket> save() override;
  Ticket erase(bool waits) override;
  Ticket read_backup(uint64_t reader, const BackupRequest& request) override;
  void end_backup(uint64_t reader) override;
  std::shared_ptr<const void> register_export(std::function<void()> drop) override {
    return control_.add_frozen_copy(FrozenCopies::Use::rdb_file, std::move(drop));
  }

 private:
  enum class Stop : uint8_t { none, draining, closing };

  Node(std::unique_ptr<journal::JournaledWorld> storage, std::unique_ptr<WorldWithPaths> own_world,
       std::unique_ptr<Tickets> tickets, std::unique_ptr<ControlGroup> control,
       ClientSink& clients);

  void listen_to_paths();
  void follow_map();
  void start_sharding(bool was_running);
  std::string trouble_of_replicas() const;
  void watch_readiness();
  bool reaches_data_group() const;
  GroupId first_group_behind() const;  // 0: all its replicas have caught up as far as they can
  void work_across_groups();
  void run_groups();
  void answer_clients();
  void drive_shut_down();
  Instant sync_logs();  // returns when the disk wants the next turn
  void send_and_sync();

  const std::unique_ptr<journal::JournaledWorld> storage_;
  const std::unique_ptr<WorldWithPaths> own_world_;
  world::World& world_;
  ClientSink& clients_;
  const std::unique_ptr<Tickets> tickets_;
  shard::ClockWatch clock_watch_;
  GroupMap held_;
  ControlGroup& control_;
  std::unique_ptr<shard::NodeGroups> groups_;
  std::unique_ptr<shard::ReplicaWaits> replica_waits_;
  std::unique_ptr<shard::Router> router_;
  std::unique_ptr<shard::ClusterBackups> backups_;
  std::unique_ptr<Erasures> erasures_;
  std::unique_ptr<shard::Placement> placement_;
  std::unique_ptr<shard::Sharding> sharding_;  // null: the cluster is not sharded
  std::unique_ptr<Governor> governor_;         // null: NodeOptions names no allocator
  Group::Answers answers_;
  Stop stop_ = Stop::none;
  Instant drain_until_;
  std::optional<Instant> first_turn_at_;
  bool caught_up_ = false;  // all its replicas have, since the start
  bool hurried_ = false;
  std::function<void()> shut_down_done_;
};

}  // namespace coterie::node
