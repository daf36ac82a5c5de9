// A ShardedNode is one process of a cluster as its clients and its world meet it. It stands between the
// clients' connections and the node::Node of the control group. Until the cluster is sharded it only
// passes calls on. From then on it gives the clients' commands to the router, and runs this node's
// replicas of data groups and all that works across groups.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/node/node.h"

namespace coterie::shard {

class NodeGroups;
class Placement;
class Router;

class ShardedNode final : public world::Process, public node::Gateway, private node::ClientSink {
 public:
  // As node::Node::start.
  static Result<std::unique_ptr<ShardedNode>> start(world::World& world, node::NodeOptions options,
                                                    node::ClientSink& clients);
  ~ShardedNode() override;

  node::Node& control() { return *control_; }
  const node::Node& control() const { return *control_; }
  NodeGroups& groups() { return *groups_; }
  const NodeGroups& groups() const { return *groups_; }
  const Router* router() const;  // nullptr: the cluster is not sharded
  size_t frozen_copies() const;  // of its replicas, for backups of a sharded cluster

  // As the control group's. After a start it also waits, once, until its replicas of data groups have
  // caught up, so that a rolling restart takes no second copy from a group.
  std::string not_ready_reason() const;
  std::string full_disk_warning() const;  // empty: no disk that it depends on is full
  // As in node::Node, for all groups.
  void shut_down(std::function<void()> done);
  void hurry();
  void set_keys(const std::shared_ptr<const store::Keyring>& keys);
  bool misplaced() const;
  bool rejoins() const;

  // world::Process
  void on_frame(NodeId from, Payload frame) override;
  void on_link(NodeId peer, world::LinkChange change) override;
  void on_wake() override {}
  void end_turn() override;

  // node::Gateway
  using Ticket = node::Ticket;
  using Words = std::span<const std::string_view>;
  Ticket write_for(node::Asker asker, const state::CommandDefinition& definition, uint8_t db,
                   Words args, state::Caller caller) override;
  Ticket read_for(node::Asker asker, const state::CommandDefinition& definition, uint8_t db,
                  Words args, bool stale, state::Caller caller) override;
  node::Shards* shards() override;
  Ticket write_eventually(const state::CommandDefinition& definition, uint8_t db, Words args,
                          state::Caller caller, std::string_view user) override;
  void set_parameters(const node::NodeParameters& parameters) override;
  void cancel(Ticket ticket) override;
  bool unblock(Ticket ticket) override;
  std::optional<Ticket> save() override;
  Ticket read_backup(uint64_t reader, const node::BackupRequest& request) override;
  void end_backup(uint64_t reader) override;
  uint64_t pending_bytes() const override;
  Reply copies(bool synced) const override;
  Ticket await_copies(const node::CopiesWanted& wanted) override;
  node::NodeStatus status() const override;

  // The rest of node::Gateway is the control group's.
  Ticket write(const state::CommandDefinition& definition, uint8_t db, Words args,
               state::Caller caller = {}) override {
    return control_->write(definition, db, args, caller);
  }
  Ticket read(const state::CommandDefinition& definition, uint8_t db, Words args, bool stale,
              state::Caller caller = {}) override {
    return control_->read(definition, db, args, stale, caller);
  }
  Ticket await_eventual(std::optional<Duration> timeout) override {
    return control_->await_eventual(timeout);
  }
  Ticket ticket_of(uint64_t number) const override { return control_->ticket_of(number); }
  size_t arguments_max() const override { return control_->arguments_max(); }
  const state::State* local_state() const override { return control_->local_state(); }
  node::Freshness freshness() const override { return control_->freshness(); }
  Now now() const override { return world_.now(); }
  ClusterId cluster() const override { return control_->cluster(); }
  std::optional<Duration> drain_grace() const override { return control_->drain_grace(); }
  std::optional<uint64_t> state_digest() const override { return control_->state_digest(); }
  Ticket ask_others(const std::vector<std::string>& words, Duration timeout) override {
    return control_->ask_others(words, timeout);
  }
  Ticket change_members(const node::MemberChange& change) override {
    return control_->change_members(change);
  }
  node::ClusterSize cluster_size() const override { return control_->cluster_size(); }
  NodeId leader() const override { return control_->leader(); }
  bool transfer_leadership(NodeId to) override { return control_->transfer_leadership(to); }

 private:
  struct Parts;
  enum class Stop : uint8_t { none, draining, closing };

  ShardedNode(world::World& world, node::ClientSink& clients);

  // node::ClientSink, for the control group.
  void on_reply(Ticket ticket, Reply reply) override;
  void on_replies(std::span<std::pair<Ticket, Reply>> replies) override;
  Payload on_question(const std::vector<std::string>& words) override {
    return clients_.on_question(words);
  }
  void on_answers(Ticket ticket, const std::vector<Payload>& answers) override {
    clients_.on_answers(ticket, answers);
  }
  void on_published(const Payload& channel, const Payload& message) override {
    clients_.on_published(channel, message);
  }
  void on_shard_published(const Payload& channel, const Payload& message) override {
    clients_.on_shard_published(channel, message);
  }
  state::Observer* observer() override { return clients_.observer(); }
  state::Activity* key_activity() override { return clients_.key_activity(); }
  void on_key_accesses() override { clients_.on_key_accesses(); }
  node::DrainProgress drain_progress() const override { return clients_.drain_progress(); }

  void follow_map();
  bool only_forwards() const;
  bool routes() const;
  Ticket refuse(std::string_view error);
  void turn_parts();
  void answer_clients();
  Instant next_deadline_of_parts() const;
  void drive_shut_down();

  world::World& world_;
  node::ClientSink& clients_;
  std::unique_ptr<node::Node> control_;
  std::unique_ptr<NodeGroups> groups_;
  std::unique_ptr<Placement> placement_;
  std::unique_ptr<Parts> parts_;  // null: the cluster is not sharded
  std::vector<std::pair<Ticket, Reply>> answers_;
  Stop stop_ = Stop::none;
  Instant drain_until_;
  bool caught_up_ = false;  // all its replicas have, since the start
  bool hurried_ = false;
  bool control_has_ended_ = false;
  std::function<void()> shut_down_done_;
};

}  // namespace coterie::shard
