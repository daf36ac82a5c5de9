// The Router is the node's gateway for its connections. It gives each request a ticket, and puts it into
// the connection queue of its connection (connection_queues.h), whether the cluster has one group or many.
#pragma once

#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/shard/router/connection_queues.h"

namespace coterie::shard {

class ReplicaWaits;
class SubscriberRelay;

class Router final : public node::Gateway {
 public:
  using Words = std::span<const std::string_view>;

  // All references stay valid for as long as requests arrive. REQUIRES: options.port
  Router(Groups& groups, node::Tickets& tickets, ReplicaWaits& replica_waits,
         const RouterOptions& options)
      : groups_(groups),
        tickets_(tickets),
        replica_waits_(replica_waits),
        port_(*options.port),
        queues_(groups, options) {}
  void relay_subscribers_by(SubscriberRelay& relay) { subscribers_ = &relay; }
  ConnectionQueues& queues() { return queues_; }
  const ConnectionQueues& queues() const { return queues_; }

  node::Ticket write(node::Asker asker, const state::CommandDefinition& definition, uint8_t db,
                     Words args, state::Caller caller) override;
  node::Ticket read(node::Asker asker, const state::CommandDefinition& definition, uint8_t db,
                    Words args, bool stale, state::Caller caller) override;
  void cancel(node::Ticket ticket) override;
  std::optional<node::Recalled> recall(node::Ticket ticket) override {
    return queues_.recall(ticket);
  }
  bool logs_reads() const override { return groups_.map() == nullptr && port_.logs_reads(); }
  std::optional<uint64_t> estimate_reply(const state::CommandDefinition& read, uint8_t db,
                                         Words args, uint64_t written_bytes) const override {
    return port_.estimate_reply({.command = &read, .db = db, .args = args}, written_bytes);
  }
  bool unblock(node::Ticket ticket) override;
  node::Ticket ticket_of(uint64_t number) const override { return port_.ticket_of(number); }
  node::Ticket await_reports() override;
  std::optional<node::GroupIndexes> group_indexes() const override {
    return queues_.group_indexes();
  }
  uint64_t pending_bytes() const override {
    return port_.pending_bytes() + queues_.pending_bytes();
  }

 private:
  bool relays_subscribers() const;

  Groups& groups_;
  node::Tickets& tickets_;
  ReplicaWaits& replica_waits_;
  node::GroupPort& port_;
  ConnectionQueues queues_;
  SubscriberRelay* subscribers_ = nullptr;
};

}  // namespace coterie::shard
