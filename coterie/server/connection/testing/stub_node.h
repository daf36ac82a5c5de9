// For tests only: the base of a fake node. It is alone, has no disk, and its state is never behind.
#pragma once

#include "coterie/server/node/messages/interfaces.h"
#include "coterie/server/node/requests/pipelined_reads.h"

namespace coterie::server {

class StubNode : public node::Gateway,
                 public node::NodeView,
                 public node::Administration,
                 public node::Durability,
                 public node::EventualGateway {
 public:
  node::Interfaces interfaces() { return {this, this, this, this, this}; }

  bool unblock(node::Ticket) override { return false; }
  node::Ticket ticket_of(uint64_t) const override { return 0; }

  // What the following five show. nullptr: the node is in no cluster.
  virtual const state::State* shown_state() const { return nullptr; }
  const node::Catalog* catalog() const override {
    return shown_state() != nullptr ? &catalogs.refresh(shown_state()->data()) : nullptr;
  }
  node::StateSummary summary() const override {
    return shown_state() != nullptr ? node::summary_of(shown_state()->data())
                                    : node::StateSummary();
  }
  node::StateSnapshot snapshot() const override {
    return shown_state() != nullptr ? node::snapshot_of(*shown_state()) : nullptr;
  }
  bool is_out_of_memory() const override {
    return shown_state() != nullptr && node::is_above_limit(shown_state()->data());
  }
  std::optional<uint64_t> estimate_reply(const state::CommandDefinition& read, uint8_t db,
                                         std::span<const std::string_view> args,
                                         uint64_t written_bytes) const override {
    if (shown_state() == nullptr) return std::nullopt;
    return node::estimate_pipelined_reply(*shown_state(), read, db, args, written_bytes);
  }
  mutable node::CatalogPublisher catalogs;

  node::Freshness freshness() const override { return {}; }
  Now now() const override { return {}; }
  ClusterId cluster() const override { return {}; }
  node::ClusterSize cluster_size() const override { return {}; }
  NodeId leader() const override { return status().leader; }
  std::optional<Duration> drain_grace() const override { return {}; }

  void set_parameters(const node::NodeParameters&) override {}
  node::Ticket change_members(const node::MemberChange&) override { return 0; }
  node::Shards* shards() override { return nullptr; }
  node::Ticket ask_others(const std::vector<std::string>&, Duration) override { return 0; }

  Reply count_replicas(bool synced) const override { return node::no_replicas(synced); }
  node::Ticket await_replicas(const node::ReplicasWanted&) override { return 0; }
  std::optional<node::Ticket> save() override { return {}; }
  node::Ticket erase(bool) override { return 0; }
  node::Ticket read_backup(uint64_t, const node::BackupRequest&) override { return 0; }
  void end_backup(uint64_t) override {}
  std::shared_ptr<const void> register_export(std::function<void()> drop) override {
    auto registration = std::make_shared<std::function<void()>>(std::move(drop));
    drop_export = registration;
    return registration;
  }
  std::weak_ptr<std::function<void()>> drop_export;

  node::Ticket write_eventually(const state::CommandDefinition&, uint8_t,
                                std::span<const std::string_view>, state::Caller,
                                std::string_view) override {
    return 0;
  }
  node::Ticket await_eventual(std::optional<Duration>) override { return 0; }
};

}  // namespace coterie::server
