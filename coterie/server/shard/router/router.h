// The Router serves the commands of one node's clients in a sharded cluster. It sends each to the group
// that owns its keys, follows slots that have moved, and runs a transaction (transaction_run.h) for a
// command with keys in several groups. Clients see none of that.
//
// The commands of one connection form a *lane*, and take effect in their order. A lane has one request
// under way: the longest run of its commands that go to one group, or one transaction.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/node/messages/router_counters.h"
#include "coterie/server/shard/groups/groups.h"

namespace coterie::shard {

class Coordinator;

struct RouterOptions {
  uint64_t run = 0;  // a random number of this process
  Duration request_timeout = seconds(10);
  // For how long a coordinator may be silent before others abort its transactions.
  Duration patience = seconds(1);
  node::ClientSink* clients = nullptr;  // is told what transactions execute; outlives the router
  // Requests of this node's clients have gone straight to the control group, and are not answered yet.
  bool follows_direct_requests = false;
};

using node::RouterCounters;

class Router {
 public:
  Router(Groups& groups, const RouterOptions& options);  // `groups` outlives it
  ~Router();

  // As in node::Gateway, which also says what tickets are. REQUIRES: groups.map() != nullptr
  void write(node::Ticket ticket, node::Asker asker, const state::CommandDefinition& command,
             uint8_t db, std::span<const std::string_view> args, state::Caller caller);
  void read(node::Ticket ticket, node::Asker asker, const state::CommandDefinition& command,
            uint8_t db, std::span<const std::string_view> args, bool stale, state::Caller caller);
  // Takes over a request that went straight to the control group before this node knew of the shards, and
  // was answered with `refusal`. REQUIRES: state::is_shard_answer(refusal)
  void adopt(node::Ticket ticket, const Reply& refusal);
  // Both are false for a ticket that is not the router's.
  bool cancel(node::Ticket ticket);
  bool unblock(node::Ticket ticket);

  // Starts what can be started. Due in every turn before the groups send, and again if has_work().
  void turn();
  bool has_work() const;
  Instant next_deadline() const;
  std::vector<std::pair<node::Ticket, Reply>> take_answers();

  uint64_t pending_bytes() const;
  uint64_t waiting() const;  // blocking commands that wait for other clients
  bool idle() const;         // nothing else is under way
  const RouterCounters& counters() const;
  Coordinator& coordinator();

 private:
  class Lanes;
  std::unique_ptr<Lanes> lanes_;
};

}  // namespace coterie::shard
