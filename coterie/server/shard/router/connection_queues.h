// The requests that the router (router.h) has under way. Each goes to the group
// that owns its keys, follows slots that have moved, or becomes a run (choose_run.h) if it
// has keys in several groups. Clients see none of that.
//
// The commands of one connection form a *connection queue*, and take effect in their order.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "coterie/server/node/messages/ticket_table.h"
#include "coterie/server/shard/router/connection_queue.h"
#include "coterie/server/shard/router/feed_collector.h"
#include "coterie/server/shard/router/import_totals.h"
#include "coterie/server/shard/router/resolver.h"
#include "coterie/server/shard/router/write_combiner.h"

namespace coterie::shard {

class ConnectionQueues final : private ConnectionQueue::Owner {
 public:
  ConnectionQueues(Groups& groups, const RouterOptions& options)  // `groups` outlives it
      : routing_(groups, options), resolver_(groups, routing_.coordinator, options.patience) {}
  ~ConnectionQueues() { routing_.coordinator.close(); }

  // As in node::Gateway, which also says what tickets are.
  void submit(const node::GroupRequest& request, const node::Asker& asker);
  // Sees all replies of the control group that answer no call. It takes out those which say that the
  // cluster was sharded while their requests were streamed, and routes these requests again.
  void on_replies(std::vector<std::pair<node::Ticket, Response>>& replies);
  // Due with the first map, if the options had no such number.
  void set_run(uint64_t run) {
    routing_.options.run = run;
    routing_.coordinator.set_run(run);
  }
  const RouterOptions& options() const { return routing_.options; }
  // Both are false for a ticket that is in no connection queue.
  bool cancel(node::Ticket ticket);
  bool unblock(node::Ticket ticket);
  std::optional<node::Recalled> recall(node::Ticket ticket);  // as in node::Gateway
  void await_reports(node::Ticket ticket);                    // likewise
  std::optional<node::GroupIndexes> group_indexes() const;

  // Starts what can be started. Due in every turn before the groups send, and again if has_work().
  void turn();
  bool has_work() const { return !due_.empty(); }
  Instant next_deadline() const;
  std::vector<std::pair<node::Ticket, Response>> take_answers() {
    return imports_.pass(std::exchange(answers_, {}));
  }

  uint64_t pending_bytes() const { return pending_bytes_; }
  uint64_t waiting() const;  // blocking commands that wait for other clients
  bool idle() const;         // but for those, and for what is streamed
  const RouterCounters& counters() const { return routing_.counters; }
  std::vector<uint32_t>& slot_uses() { return routing_.slot_uses; }
  Coordinator& coordinator() { return routing_.coordinator; }

 private:
  struct Place {
    ConnectionQueue* connection_queue = nullptr;
    bool is_streamed = false;
  };

  void answer(node::Ticket ticket, Response reply) override {
    answers_.emplace_back(ticket, std::move(reply));
  }
  void release(const Request& request) override {
    (request.blocks() ? blocking_bytes_ : pending_bytes_) -= request.counted_bytes;
    by_ticket_.erase(request.ticket);
  }
  void schedule(ConnectionQueue& connection_queue) override {
    if (!std::exchange(connection_queue.scheduled, true)) due_.push_back(&connection_queue);
  }
  void collect_feeds(Done done) override { collector_.collect(std::move(done)); }
  WriteCombiner& combiner() override { return combiner_; }

  ConnectionQueue& queue_of(uint64_t connection);
  bool admit(Request& request, const node::Asker& asker, std::span<const std::string_view> args);
  bool take_back(ConnectionQueue& connection_queue, node::Ticket ticket, const Response& reply);
  void end_streamed(ConnectionQueue& connection_queue);
  void retire_if_empty(ConnectionQueue& connection_queue);
  bool names_a_feed(const Request& request) const;
  void give_turn(ConnectionQueue& connection_queue, Instant now);

  Routing routing_;
  ImportTotals imports_{routing_};
  Resolver resolver_;
  FeedCollector collector_{routing_};
  WriteCombiner combiner_{routing_};
  // Never walked where order matters.
  boost::unordered_flat_map<uint64_t, std::unique_ptr<ConnectionQueue>> queues_;
  std::vector<ConnectionQueue*> due_;
  ConnectionQueue::Timers timers_;
  std::vector<std::pair<node::Ticket, Response>> answers_;
  uint64_t pending_bytes_ = 0, blocking_bytes_ = 0;
  node::TicketTable<Place> by_ticket_;
  ConnectionQueue* last_used_ = nullptr;  // the commands of a pipeline come one after the other
  std::vector<std::unique_ptr<ConnectionQueue>>
      spare_;  // empty ones, because most last for one request
  state::Scope scope_;
  std::optional<Instant> turn_began_;
};

}  // namespace coterie::shard
