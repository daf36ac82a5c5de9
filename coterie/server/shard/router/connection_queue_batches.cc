// See connection_queue.h: the fan-outs in which single groups execute requests.
#include <algorithm>
#include <utility>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/shard/router/connection_queue.h"
#include "coterie/server/shard/router/merging.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::shard {

using state::Refusal;

void ConnectionQueue::gather_batches() {
  const Request& first = queue_.front();
  const auto stands_alone = [](const Request& request) {
    return request.blocks() || request.scripts >= Request::Scripts::sent ||
           !request.shown.empty() || request.awaited || request.is_scan();
  };
  size_t count = 0, bytes = 0;
  for (Request& request : queue_) {
    const GroupId group = request.group(routing_);
    bytes += request.bytes.size();
    if (count > 0) {
      if (!group || stands_alone(first) || stands_alone(request) || count == fanout_requests_max ||
          bytes > fanout_bytes_max || request.is_past_log() != first.is_past_log())
        return;
      // What the control group executes, such as FUNCTION LOAD, concerns all groups.
      const bool may_overtake = first.order_per_group && request.order_per_group &&
                                first.route != Request::Route::control &&
                                request.route != Request::Route::control;
      if (group != batches_[0].group && !may_overtake) return;
      if (!request.knows_scripts(routing_)) return;
    }
    auto batch = std::ranges::find(batches_, group, &Batch::group);
    if (batch == batches_.end()) batch = batches_.insert(batch, Batch{group});
    batch->requests.push_back(&request);
    if (group == state::control_group && routing_.tracking() != nullptr)
      request.list_reads(*routing_.tracking());
    reach_ = ++count;
  }
}

void ConnectionQueue::send_through_log(size_t number) {
  Batch& batch = batches_[number];
  const Request& first = *batch.requests[0];
  state::RoutedHeader header{.catalog = catalog_, .deadline_ms = first.deadline_ms};
  header.usage_polled = first.usage_polled;
  header.told = routing_.coordinator.told_time();
  if (first.scripts == Request::Scripts::stranded && routing_.control_is_down()) {
    header.scripts_complete = true;  // so EVAL runs all the same, and EVALSHA may get NOSCRIPT
  } else if (first.scripts == Request::Scripts::sent) {
    header.scripts = script_sources(first, routing_.groups.catalog()).found;
    header.scripts_complete = true;
  }
  PayloadBuilder commands;
  std::vector<uint64_t> tickets;
  const bool alone = batch.requests.size() == 1;
  if (!alone) {
    tickets.reserve(batch.requests.size());
    for (const Request* request : batch.requests) {
      commands.append(request->bytes.view());
      tickets.push_back(request->ticket);
    }
  }
  const Payload encoded = routing_.encoded(header);
  const std::string_view args[] = {encoded.view(), alone ? first.bytes.view() : commands.view()};
  batch.call = routing_.groups.write(
      batch.group, *state::command_by_number(state::number::routed), args,
      of_fanout([this, number](Response reply) {
        on_routed(batches_[number], RoutedReply(std::move(reply)));
      }),
      alone ? std::span(&first.ticket, 1) : std::span<const uint64_t>(tickets));
}

void ConnectionQueue::on_routed(Batch& batch, RoutedReply reply) {
  batch.call = 0;
  Request& first = *batch.requests[0];
  std::optional<state::RoutedOutcome>& outcome = reply.answer;
  // A failure is about the request as a whole, unless it is a blocking command's.
  if (reply.failure != Failure::none) {
    obstacle_ = batch.group;
    if (reply.failure == Failure::withdrawn && !first.blocks()) return;
    for (Request* request : batch.requests) answer(*request, reply.bytes);
    return;
  }
  if (!outcome && batch.group != state::control_group) {
    ++routing_.counters.routed;
    return answer(first, std::move(reply.bytes));
  }
  if (!outcome) outcome.emplace().replies.push_back(std::move(reply.bytes));
  routing_.coordinator.learn_told_time(outcome->told);
  const size_t executed = std::min(outcome->replies.size(), batch.requests.size());
  routing_.counters.routed += executed;
  std::vector<std::pair<Request*, Response>> replies;
  replies.reserve(executed);
  for (size_t i = 0; i < executed; ++i)
    replies.emplace_back(batch.requests[i], std::move(outcome->replies[i]));
  answer_after_catalog(batch.group == state::control_group ? catalog_ : UINT64_MAX,
                       std::move(replies));
  if (executed < batch.requests.size())
    on_refusal(*batch.requests[executed], batch.group, *outcome);
}

// A change of users, functions or settings is acknowledged when every group that can be reached has it.
void ConnectionQueue::answer_after_catalog(uint64_t catalog_before,
                                           std::vector<std::pair<Request*, Response>> replies) {
  if (catalog_before == UINT64_MAX || routing_.coordinator.catalog() <= catalog_before) {
    for (auto& [request, reply] : replies) answer(*request, std::move(reply));
    return;
  }
  routing_.spread_catalog(of_fanout([this, replies = std::move(replies)](const Reply& spread) {
    // A group without the new version would let a node that lags read a new feed's stream.
    const bool is_partial = is_error(spread) && routing_.has(Feature::detailed_feeds);
    for (const auto& [request, reply] : replies) {
      const bool has_created_feed = request->command->has(state::trait_of_feeds) &&
                                    request->command->has(state::trait_creates) && !is_error(reply);
      answer(*request, is_partial && has_created_feed ? Response::unknown() : reply);
    }
  }));
}

void ConnectionQueue::send_reads(size_t number) {
  const Batch& batch = batches_[number];
  // A replica that was made after a view was opened has no copy for it.
  const bool at_any_replica = std::ranges::none_of(batch.requests, [](const Request* request) {
    return request->command->has(state::trait_of_views);
  });
  std::vector<std::string_view> args;
  for (size_t i = 0; i < batch.requests.size(); ++i) {
    Request& request = *batch.requests[i];
    const state::CommandView view = request.view();
    view.args(args);
    request.read_call = routing_.groups.read(batch.group,
                                             {request.command,
                                              view.db(),
                                              args,
                                              view.caller(),
                                              request.is_stale(),
                                              catalog_,
                                              request.ticket,
                                              at_any_replica,
                                              request.bounds.get(),
                                              {},
                                              batch.requests[0]->ticket},
                                             of_fanout([this, number, i](Response reply) {
                                               on_read(batches_[number], i, std::move(reply));
                                             }));
  }
}

void ConnectionQueue::on_read(Batch& batch, size_t position, Response reply) {
  batch.requests[position]->read_call = 0;
  if (batch.stopped) return;
  batch.requests[position]->early_reply = std::move(reply);
  for (; batch.answered < batch.requests.size(); ++batch.answered) {
    Request& request = *batch.requests[batch.answered];
    if (!request.early_reply) return;
    RoutedReply own(*std::exchange(request.early_reply, std::nullopt));
    // A group may rely on what this node has learned meanwhile.
    if (!own.answer && routing_.names_new_feed({&request.bytes, 1}, request.feeds_version))
      own.answer.emplace();
    if (!own.answer) {
      ++routing_.counters.routed;
      if (is_timeout(own.failure)) obstacle_ = batch.group;
      answer(request, std::move(own.bytes));
      continue;
    }
    batch.stopped = true;
    for (Request* later : batch.requests) later->early_reply.reset();
    return on_refusal(request, batch.group, *own.answer);
  }
}

void ConnectionQueue::on_refusal(Request& request, GroupId group,
                                 const state::RoutedOutcome& outcome) {
  obstacle_ = group;
  switch (outcome.refusal) {
    case Refusal::none:
    case Refusal::unrouted:
    case Refusal::drained:
      return;
    case Refusal::moved:
      COTERIE_COVERAGE_MARK("move: a request is sent again because its slot has left");
      ++routing_.counters.redirected;
      if (request.has_scripts() && routing_.control_is_down()) {
        request.scripts = Request::Scripts::stranded;
      } else if (request.scripts == Request::Scripts::stranded) {
        request.scripts = Request::Scripts::cached;
      }
      if (refusals_++ == 0) routing_.catch_up([](const Reply& /*reply*/) {});
      return;
    case Refusal::locked:
      return on_lock(request, outcome.holder);
    case Refusal::spans:
      // One that has only met locks tries again if it has too many keys to take its own.
      if (request.may_be_prepared() && !request.has_scripts() &&
          request.keys > routing_.locked_keys_max()) {
        ++refusals_;
      } else {
        request.route = Request::Route::transaction;
      }
      return;
    case Refusal::behind:
      ++refusals_;
      return routing_.coordinator.send_catalog(group, of_fanout([](const Reply& /*reply*/) {}));
    case Refusal::needs_usage_poll:
      if (std::exchange(request.usage_polled, true)) ++refusals_;
      return routing_.usage_poller.usage_poll(request.arrived + routing_.options.request_timeout,
                                              request.bytes.size(),
                                              of_fanout([](const Reply& /*reply*/) {}));
    case Refusal::needs_script:
      request.way = Request::Way::log;
      request.scripts = Request::Scripts::sent;
      return;
    case Refusal::interrupted:
      return on_interruption(request, outcome);
  }
}

void ConnectionQueue::on_interruption(Request& request, const state::RoutedOutcome& outcome) {
  COTERIE_COVERAGE_MARK("move: a blocked request is interrupted and sent again");
  const Instant now = routing_.groups.now().monotonic;
  request.deadline_ms = outcome.deadline_ms;
  if (outcome.deadline_ms) {
    request.bytes = outcome.command;
  } else {  // a consumer that claims, whose waiter cannot be sent as a command
    request.shorten_block((now - std::max(request.arrived, progress_)).ms());
  }
  request.arrived = now;
}

// In the log a read waits in line for its keys. A stale one must not depend on the log, and a view has no line.
void ConnectionQueue::on_lock(Request& request, uint64_t holder) {
  constexpr unsigned tries_max = 20;
  if (request.command->has(state::trait_of_views)) {
    ++refusals_;
  } else if (request.is_stale() && request.reads_without_locks()) {
    request.route = Request::Route::transaction;
  } else if (request.lock_wait.meets(holder) && request.lock_wait.tries() <= tries_max) {
    refusals_ = request.lock_wait.tries();
  } else {
    request.way = Request::Way::log;
  }
}

// The group cannot confirm that they have left the queue for their locks.
void ConnectionQueue::give_up_waiting(Batch& batch) {
  COTERIE_COVERAGE_MARK("locks: a request waits for a lock in a group that is down");
  routing_.groups.cancel(std::exchange(batch.call, 0));
  --open_;
  for (Request* request : batch.requests) {
    answer(*request, request->only_reads()
                         ? Response(not_executed(routing_.trouble_with(batch.group)))
                         : outcome_unknown(batch.group));
  }
}

void ConnectionQueue::give_up_stale_reads(const Batch& batch) {
  for (Request* request : batch.requests) {
    const bool is_open = request->read_call != 0 || request->early_reply;
    if (request->read_call != 0) {
      routing_.groups.cancel(std::exchange(request->read_call, 0));
      --open_;
    }
    request->early_reply.reset();
    if (is_open && !batch.stopped && request->bounds != nullptr)
      answer(*request, too_stale_error(batch.group, *request->bounds));
  }
}

}  // namespace coterie::shard
