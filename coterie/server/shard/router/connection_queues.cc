// See connection_queues.h.
#include "coterie/server/shard/router/connection_queues.h"

#include <algorithm>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/group_budget.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/feed_readers.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::shard {

namespace {

constexpr size_t spare_queues_max = 1'024;

Request request_of(const node::GroupRequest& asked, const node::Asker& asker) {
  PayloadBuilder bytes;
  state::encode_command(bytes, asked.command->number, asked.db, asked.args, asked.caller);
  Request request{.ticket = asked.ticket, .command = asked.command, .bytes = bytes.take()};
  request.way = asked.way;
  if (request.is_stale() && asker.bounds != nullptr) request.bounds = *asker.bounds;
  return request;
}

// What it takes in all its groups beyond that which any client may take.
uint64_t large_waiting_bytes(const Request& request, const Routing& routing) {
  constexpr uint64_t bytes_in_any_group = 512;
  const uint64_t further_groups =
      std::min(request.other_slots.size(), routing.groups.map()->groups.size());
  return state::bytes_above(state::waiting_bytes(request.bytes.size(), request.keys) +
                                further_groups * bytes_in_any_group,
                            state::small_waiting_bytes_max);
}

}  // namespace

// This node may not have heard of a new feed yet, so the commands of FEED do not depend on that.
bool ConnectionQueues::names_a_feed(const Request& request) const {
  if (request.is_stale() || scope_.all_groups || scope_.keys.empty()) return false;
  if (request.command->has(state::trait_of_feeds)) return true;
  const node::Catalog* control = routing_.groups.catalog();
  return control != nullptr && state::names_feed(control->data(), request.view().db(), scope_);
}

// Finds out where it goes. False: it has been answered with an error.
bool ConnectionQueues::admit(Request& request, const node::Asker& asker,
                             std::span<const std::string_view> args) {
  const auto refuse = [&](std::string_view error) {
    answer(request.ticket, reply_error(error));
    return false;
  };
  if (routing_.options.port != nullptr) {
    if (const std::string error = routing_.options.port->refusal(); !error.empty())
      return refuse(error);
  }
  scope_.assign(state::command_table(), *request.command, args);
  if (scope_.unsupported != nullptr) return refuse(state::unsupported_error(*scope_.unsupported));
  if (request.command->number == state::import_number && !args.empty() &&
      !state::same_word(args[0], "step"))
    imports_.expect(request.ticket);
  if (class_of_request(*request.command, args) == state::CommandClass::blocking)
    request.kind = Request::Kind::blocking;
  request.order_per_group = asker.order_per_group;
  request.awaits_feeds = names_a_feed(request);
  if (!request.awaits_feeds && !request.is_stale())
    request.feeds_version = routing_.feeds_version();
  request.locate(scope_, routing_);
  if (asker.direct && scope_.has_own_share && (scope_.everything || scope_.cursor_slot)) {
    request.shown.assign(asker.shown.begin(), asker.shown.end());
    // No groups would mean all. A node that shows no slots takes the group that has none.
    if (request.shown.empty()) request.shown = {state::control_group};
  }
  if (!turn_began_) turn_began_ = routing_.groups.now().monotonic;
  request.arrived = *turn_began_;
  if (!request.blocks()) {
    request.counted_bytes = sizeof(Request) + request.bytes.size() + request.bytes_across_groups();
    pending_bytes_ += request.counted_bytes;
    return true;
  }
  // It may stay for ever, so it must not make other clients wait. Replicas also hold those of other nodes.
  request.counted_bytes = large_waiting_bytes(request, routing_);
  if (request.counted_bytes > 0 && routing_.groups.catalog() != nullptr &&
      blocking_bytes_ + request.counted_bytes > state::working_bytes(routing_.control()) / 2)
    return refuse(state::no_room_to_wait_error);
  blocking_bytes_ += request.counted_bytes;
  return true;
}

ConnectionQueue& ConnectionQueues::queue_of(uint64_t connection) {
  if (last_used_ != nullptr && last_used_->key() == connection) return *last_used_;
  std::unique_ptr<ConnectionQueue>& connection_queue = queues_[connection];
  if (connection_queue == nullptr) {
    if (spare_.empty())
      spare_.push_back(
          std::make_unique<ConnectionQueue>(routing_, static_cast<ConnectionQueue::Owner&>(*this)));
    connection_queue = std::move(spare_.back());
    spare_.pop_back();
    connection_queue->begin(connection);
  }
  last_used_ = connection_queue.get();
  return *connection_queue;
}

// The node's own requests concern the control group, whether or not that is alone.
void ConnectionQueues::submit(const node::GroupRequest& asked, const node::Asker& asker) {
  ConnectionQueue& connection_queue = queue_of(asker.connection);
  if (routing_.groups.map() == nullptr || asker.connection == 0) {
    by_ticket_.insert(asked.ticket, {&connection_queue, true});
    return connection_queue.stream(asked);
  }
  schedule(connection_queue);
  Request request = request_of(asked, asker);
  if (!admit(request, asker, asked.args)) return;
  by_ticket_.insert(asked.ticket, {&connection_queue});
  connection_queue.add(std::move(request));
}

void ConnectionQueues::on_replies(std::vector<std::pair<node::Ticket, Response>>& replies) {
  const bool may_be_refused = routing_.groups.map() != nullptr;
  std::erase_if(replies, [&](const auto& one) {
    const Place* place = by_ticket_.find(one.first);
    if (place == nullptr) return false;
    COTERIE_ASSERT(place->is_streamed);
    ConnectionQueue& connection_queue = *place->connection_queue;
    by_ticket_.erase(one.first);
    const bool is_back = may_be_refused && take_back(connection_queue, one.first, one.second);
    end_streamed(connection_queue);
    return is_back;
  });
}

void ConnectionQueues::end_streamed(ConnectionQueue& connection_queue) {
  connection_queue.end_streamed();
  if (connection_queue.is_streaming()) return;
  if (connection_queue.has_queue()) return schedule(connection_queue);
  retire_if_empty(connection_queue);
}

// False: the reply is no refusal.
bool ConnectionQueues::take_back(ConnectionQueue& connection_queue, node::Ticket ticket,
                                 const Response& reply) {
  const auto outcome = state::decode_answer<state::RoutedOutcome>(reply);
  if (!outcome) return false;
  const state::RoutedOutcome& refusal = *outcome;
  const auto view = state::CommandView::check(refusal.command.view());
  if (!view) {
    answer(ticket, not_executed("the cluster has just been sharded"));
    return true;
  }
  Request request{.ticket = ticket,
                  .command = state::command_by_number(view->command()),
                  .bytes = refusal.command};
  request.deadline_ms = refusal.deadline_ms;
  if (refusal.refusal == state::Refusal::interrupted && !refusal.deadline_ms)
    request.shorten_block(routing_.groups.summary(state::control_group).now_ms);
  std::vector<std::string_view> args;
  view->args(args);
  if (admit(request, {connection_queue.key()}, args)) {
    by_ticket_.insert(ticket, {&connection_queue});
    connection_queue.take_back(std::move(request));
  }
  return true;
}

void ConnectionQueues::give_turn(ConnectionQueue& connection_queue, Instant now) {
  connection_queue.scheduled = false;
  connection_queue.turn(now);
  // A timer that is too early stays, so that a request which is answered in time sets none.
  const Instant next = connection_queue.next_deadline();
  if (next < (connection_queue.timer ? (*connection_queue.timer)->first : Instant::never())) {
    if (connection_queue.timer) timers_.erase(*connection_queue.timer);
    connection_queue.timer = timers_.emplace_hint(timers_.end(), next, &connection_queue);
  }
  retire_if_empty(connection_queue);
}

void ConnectionQueues::retire_if_empty(ConnectionQueue& connection_queue) {
  if (!connection_queue.empty() || connection_queue.scheduled) return;
  last_used_ = nullptr;
  const auto ended = queues_.find(connection_queue.key());
  if (spare_.size() < spare_queues_max) {
    spare_.push_back(std::move(ended->second));
  } else if (connection_queue.timer) {
    timers_.erase(*connection_queue.timer);
  }
  queues_.erase(ended);
}

void ConnectionQueues::turn() {
  if (routing_.groups.map() == nullptr) return;
  const Instant now = routing_.groups.now().monotonic;
  turn_began_.reset();
  routing_.observe_outages(now);
  routing_.usage_poller.turn(now);
  for (; !timers_.empty() && timers_.begin()->first <= now; timers_.erase(timers_.begin())) {
    ConnectionQueue& connection_queue = *timers_.begin()->second;
    connection_queue.timer.reset();
    if (!connection_queue.empty()) schedule(connection_queue);
  }
  while (!due_.empty()) {
    for (ConnectionQueue* connection_queue : std::exchange(due_, {}))
      give_turn(*connection_queue, now);
  }
  routing_.usage_poller.begin_if_due(now);
  collector_.turn(now);
  routing_.coordinator.turn(now);
  resolver_.turn(now);
  routing_.counters.resolved = resolver_.resolved();
}

bool ConnectionQueues::cancel(node::Ticket ticket) {
  const bool is_import = imports_.cancel(ticket);
  const Place* place = by_ticket_.find(ticket);
  if (place == nullptr) return is_import;
  ConnectionQueue& connection_queue = *place->connection_queue;
  if (place->is_streamed) {
    routing_.options.port->cancel(ticket);
    by_ticket_.erase(ticket);
    connection_queue.abandon();
    end_streamed(connection_queue);
  } else {
    connection_queue.cancel(ticket);
  }
  return true;
}

std::optional<node::Recalled> ConnectionQueues::recall(node::Ticket ticket) {
  const Place* place = by_ticket_.find(ticket);
  if (place == nullptr) return std::nullopt;
  ConnectionQueue& connection_queue = *place->connection_queue;
  if (!place->is_streamed) return connection_queue.recall(ticket);
  std::optional<node::Recalled> recalled = routing_.options.port->recall(ticket);
  if (recalled) {
    by_ticket_.erase(ticket);
    end_streamed(connection_queue);
  }
  return recalled;
}

bool ConnectionQueues::unblock(node::Ticket ticket) {
  const Place* place = by_ticket_.find(ticket);
  if (place == nullptr) return false;
  return place->is_streamed ? routing_.options.port->unblock(ticket)
                            : place->connection_queue->unblock(ticket);
}

// A link tells its interests ahead of any read, and at the beginning of each stream.
void ConnectionQueues::await_reports(node::Ticket ticket) {
  const auto missing = std::make_shared<size_t>(1);
  const Done count = [this, missing, ticket](const Reply& /*reply*/) {
    if (--*missing == 0) answer(ticket, reply_ok());
  };
  for (const GroupId group : routing_.founded_groups()) {
    if (group == state::control_group || !routing_.groups.leader(group)) continue;
    ++*missing;
    catch_up_with(routing_.groups, group, count);
  }
  count({});
}

std::optional<node::GroupIndexes> ConnectionQueues::group_indexes() const {
  if (routing_.groups.map() == nullptr) return std::nullopt;
  return routing_.groups.group_indexes();
}

Instant ConnectionQueues::next_deadline() const {
  if (routing_.groups.map() == nullptr) return Instant::never();
  const Instant next =
      std::min({routing_.coordinator.next_deadline(), resolver_.next_deadline(),
                routing_.usage_poller.next_deadline(), collector_.next_deadline()});
  return timers_.empty() ? next : std::min(next, timers_.begin()->first);
}

bool ConnectionQueues::idle() const {
  return std::ranges::all_of(queues_, [](const auto& one) {
    return !one.second->has_queue() || one.second->is_waiting();
  });
}

uint64_t ConnectionQueues::waiting() const {
  uint64_t count = 0;
  for (const auto& [key, connection_queue] : queues_)
    count += connection_queue->is_waiting() ? 1 : 0;
  return count;
}

}  // namespace coterie::shard
