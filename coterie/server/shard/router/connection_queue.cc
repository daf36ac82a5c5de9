// See connection_queue.h.
#include "coterie/server/shard/router/connection_queue.h"

#include <algorithm>
#include <utility>

#include "coterie/server/shard/router/choose_run.h"
#include "coterie/server/shard/router/merging.h"
#include "coterie/server/shard/router/view_route.h"
#include "coterie/server/shard/speculation/transaction_speculation.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {

constexpr Duration overdue_interval = milliseconds(100);

}  // namespace

void ConnectionQueue::begin(uint64_t key) {
  COTERIE_ASSERT(empty());
  key_ = key;
  has_moved_ = abandoned_ = false;
  busy_before_ = routing_.groups.busy_time();
  look_at_ = progress_ = {0};
  refusals_ = 0;
  obstacle_ = {};
}

// Batches point into the queue, so during a fan-out it can only grow at its end. That happens only to the
// node's own requests, which are always streamed.
void ConnectionQueue::take_back(Request&& request) {
  const auto place = open_ > 0
                         ? queue_.end()
                         : std::ranges::upper_bound(queue_, request.ticket, {}, &Request::ticket);
  queue_.insert(place, std::move(request));
  reach_ = std::max(reach_, queue_.size());
}

void ConnectionQueue::end_fanout() {
  COTERIE_ASSERT(open_ == 0);
  batches_.clear();
  look_at_ = refusals_ > 1 ? routing_.groups.now().monotonic + Routing::backoff(refusals_ - 1)
                           : Instant{0};
  owner_.schedule(*this);
}

void ConnectionQueue::answer(Request& request, Response reply) {
  const bool given_up = is_timeout(reply.failure());
  has_moved_ |= !given_up && (request.bounds == nullptr || reply.cause() != node::Cause::staleness);
  abandoned_ |= !request.wanted && !request.only_reads() && given_up;
  refusals_ = 0;
  if (request.is_scan() && !is_error(reply)) {
    if (request.continue_scan(reply, routing_)) return;
    reply = request.scan->reply();
  }
  request.answered = true;
  if (request.wanted) owner_.answer(request.ticket, std::move(reply));
}

// A long pipeline may take longer than the timeout, as long as it moves.
Instant ConnectionQueue::deadline_of(const Request& request) const {
  return std::max(request.arrived, progress_) + routing_.options.request_timeout +
         (routing_.groups.busy_time() - busy_before_);
}

Instant ConnectionQueue::too_stale_at(const Request& request) const {
  if (request.bounds == nullptr) return Instant::never();
  return std::max(request.arrived, progress_) +
         std::max(request.bounds->timeout, replica_search_time);
}

bool ConnectionQueue::is_waiting() const {
  if (run_ != nullptr) return run_->is_waiting();
  return !batches_.empty() && batches_[0].requests[0]->blocks() && batches_[0].call != 0;
}

Instant ConnectionQueue::next_deadline() const {
  if (run_ != nullptr) return run_->next_deadline();
  return open_ > 0 || (has_queue() && !is_streaming()) ? look_at_ : Instant::never();
}

void ConnectionQueue::cancel(node::Ticket ticket) {
  auto found = std::ranges::lower_bound(queue_, ticket, {}, &Request::ticket);
  if (found == queue_.end() || found->ticket != ticket)  // see take_back()
    found = std::ranges::find(queue_, ticket, &Request::ticket);
  found->wanted = false;
  if (!found->blocks() || found != queue_.begin() || open_ == 0) return;
  if (run_ != nullptr && !run_->is_committing()) {
    run_.reset();
    end_call();
  } else if (!batches_.empty() && batches_[0].call != 0) {
    routing_.groups.cancel(batches_[0].call);
    end_call();
  }
}

std::optional<node::Recalled> ConnectionQueue::recall(node::Ticket ticket) {
  const auto found = std::ranges::lower_bound(queue_, ticket, {}, &Request::ticket);
  if (found == queue_.end() || found->ticket != ticket || found->answered || found->blocks() ||
      found->scan != nullptr)
    return {};
  node::Recalled recalled{found->bytes, found->is_stale()};
  if (std::cmp_greater_equal(found - queue_.begin(), reach_)) {
    if (found + 1 != queue_.end()) return {};
    owner_.release(*found);
    queue_.pop_back();
    return recalled;
  }
  if (open_ > 0 && found->read_call == 0 && !found->early_reply) return {};
  found->answered = true;  // so that it is dropped before the next fan-out
  found->early_reply.reset();
  if (found->read_call != 0) {
    routing_.groups.cancel(std::exchange(found->read_call, 0));
    end_call();
  }
  return recalled;
}

bool ConnectionQueue::unblock(node::Ticket ticket) {
  if (queue_.empty() || queue_.front().ticket != ticket || !queue_.front().blocks()) return false;
  owner_.schedule(*this);
  if (run_ != nullptr) return run_->unblock();
  return !batches_.empty() && routing_.groups.unblock(batches_[0].call);
}

void ConnectionQueue::turn(Instant now) {
  note_progress(now);
  if (run_ != nullptr) {
    if (queue_.front().wanted || !run_->is_waiting()) return run_->turn(now);
    return cancel(queue_.front().ticket);  // its client has left during a commit
  }
  if (now < look_at_) return;
  if (open_ > 0) return look_at_overdue(now);
  while (open_ == 0 && !is_streaming()) {
    note_progress(now);
    drop_finished();
    if (queue_.empty()) return;
    begin_fanout(now);
  }
  if (run_ != nullptr) run_->turn(now);
}

// A client may send writes and leave without reading the replies, so those are still executed. But after
// the connection queue has stood still, the client may have given up on them, and written newer values since.
void ConnectionQueue::note_progress(Instant now) {
  if (!queue_.empty() && !queue_.back().wanted) {
    const Duration patience =
        routing_.options.patience + routing_.groups.slow_sync() * syncs_of_a_request;
    abandoned_ |= now >= deadline_of(queue_.front()) - routing_.options.request_timeout + patience;
  }
  if (!std::exchange(has_moved_, false)) return;
  progress_ = now;
  busy_before_ = routing_.groups.busy_time();
}

void ConnectionQueue::look_at_overdue(Instant now) {
  look_at_ = now + overdue_interval;
  const Request& first = queue_.front();
  const bool is_overdue = now >= deadline_of(first);
  if (probe_ != 0 && (is_overdue || abandoned_)) {
    routing_.groups.cancel(std::exchange(probe_, 0));
    return end_call();
  }
  for (Batch& batch : batches_) {
    // A request that waits for a lock has no timeout in its group.
    const bool waits = batch.call != 0 && is_overdue && routing_.groups.unblock(batch.call);
    if (waits && routing_.outages.is_down(batch.group)) give_up_waiting(batch);
    if (now >= too_stale_at(first) && routing_.outages.is_down(batch.group))
      give_up_stale_reads(batch);
  }
  if (open_ == 0) end_fanout();
}

// They lie within the reach of the last fan-out, unless the client has left.
void ConnectionQueue::drop_finished() {
  const auto is_finished = [&](const Request& request) {
    if (request.answered || request.wanted) return request.answered;
    return request.blocks() || request.is_past_log() || abandoned_;
  };
  do {
    const auto end = queue_.begin() + static_cast<ptrdiff_t>(std::min(queue_.size(), reach_));
    const auto kept_end = std::remove_if(queue_.begin(), end, [&](const Request& request) {
      if (is_finished(request)) owner_.release(request);
      return is_finished(request);
    });
    queue_.erase(kept_end, end);
    reach_ = fanout_requests_max;
  } while (!queue_.empty() && is_finished(queue_.front()));
  reach_ = 1;
}

// Without a call, it has answered or prepared the first request.
void ConnectionQueue::begin_fanout(Instant now) {
  COTERIE_ASSERT(batches_.empty() && open_ == 0);
  Request& first = queue_.front();
  const Instant deadline = deadline_of(first) + routing_.groups.slow_sync() * syncs_of_a_request;
  look_at_ = first.blocks()
                 ? Instant::never()
                 : std::min(deadline, std::max(too_stale_at(first), now + overdue_interval));
  catalog_ = routing_.coordinator.catalog();
  if (now >= deadline) {
    return answer(first, not_executed(routing_.trouble_with(obstacle_)));
  }
  if (!first.shown.empty() && first.is_scan() && !first.skip_to_shown_slot(routing_))
    return answer(first, end_of_scan());
  notice_new_feeds();
  if (first.awaits_feeds) return await_feeds(first);
  if (first.reads_view()) return read_view(first);
  if (first.awaited && first.awaited != first.group(routing_)) return await_writes(first);
  if (!first.knows_scripts(routing_) && !prepare_scripts(first)) return;
  if (const size_t count = requests_for_one_run(queue_, routing_); count > 0)
    return begin_run(count);
  gather_batches();
  for (size_t i = 0; i < batches_.size(); ++i) {
    routing_.coordinator.flush(batches_[i].group);
    if (batches_[i].requests[0]->is_past_log()) {
      send_reads(i);
    } else {
      send_through_log(i);
    }
  }
}

// A script that one group has run must be known to EVALSHA in all. So the control group learns of it first.
// False: the fan-out is taken up by that.
bool ConnectionQueue::prepare_scripts(Request& request) {
  // The answer may then be NOSCRIPT, unless the control group is back for a later fan-out.
  if (routing_.control_is_down()) return true;
  ScriptSources sources = script_sources(request, routing_.groups.catalog());
  const uint64_t flushes = routing_.script_flushes();
  Done done =
      routing_.unless_control_is_down(of_fanout([this, &request, flushes](const Response& reply) {
        if (!routing_.control_is_down()) request.scripts_known_at = flushes;
        if (is_error(reply)) answer(request, not_executed_because_of(reply));
      }));
  if (sources.new_ones.empty()) {
    routing_.catch_up(std::move(done));
    return false;
  }
  const Payload header = state::encode(state::RoutedHeader{.scripts = std::move(sources.new_ones)});
  const std::string_view args[] = {header.view(), ""};
  routing_.groups.write(state::control_group, *state::command_by_number(state::number::routed),
                        args, std::move(done));
  return false;
}

// This node may know more than when the requests arrived (state/feed_readers.h).
void ConnectionQueue::notice_new_feeds() {
  const uint64_t version = routing_.feeds_version();
  if (std::exchange(feeds_version_, version) == version) return;
  for (Request& request : queue_) {
    if (routing_.names_new_feed({&request.bytes, 1}, request.feeds_version)) {
      request.awaits_feeds = true;
      request.feeds_version = UINT64_MAX;
      request.is_plain = false;
      request.company = Request::Company::none;
    }
    request.feeds_version = std::max(request.feeds_version, version);
  }
}

void ConnectionQueue::await_feeds(Request& request) {
  request.awaits_feeds = false;
  owner_.collect_feeds(of_fanout([this, &request](const Response& reply) {
    if (is_error(reply)) answer(request, reply);
  }));
}

void ConnectionQueue::read_view(Request& request) {
  const bool is_known = knows_view(routing_.groups, request);
  if (!is_known && std::exchange(request.kind, Request::Kind::view) == Request::Kind::new_view) {
    return routing_.catch_up(of_fanout([this, &request](const Response& reply) {
      if (is_error(reply)) answer(request, reply);
    }));
  }
  const ViewRoute route = route_to_view(routing_.groups, request);
  if (!route.error.empty()) return answer(request, route.error);
  const std::vector<std::string_view> args(route.args.begin(), route.args.end());
  const state::CommandView view = request.view();
  routing_.groups.read(
      route.group,
      {request.command, view.db(), args, view.caller(), false, catalog_, request.ticket},
      of_fanout([this, &request, route, is_known](Response bytes) {
        if (!is_known && knows_view(routing_.groups, request)) return;  // it needs another route
        RoutedReply reply(std::move(bytes));
        if (reply.answer) return on_refusal(request, route.group, *reply.answer);
        answer(request, route.reply_for(std::move(reply.bytes)));
      }));
}

void ConnectionQueue::await_writes(Request& request) {
  const GroupId group = request.group(routing_);
  request.awaited = group;
  if (!group) return;
  routing_.coordinator.await_earlier_writes({&group, 1}, deadline_of(request),
                                            of_fanout([this, &request](const Response& reply) {
                                              if (is_error(reply)) answer(request, reply);
                                            }));
}

// A run would hold locks in the other groups meanwhile.
void ConnectionQueue::await_leader(GroupId group) {
  obstacle_ = group;
  look_at_ = routing_.groups.now().monotonic + overdue_interval;
  probe_ = catch_up_with(routing_.groups, group, of_fanout([this](const Reply& /*reply*/) {
                           probe_ = 0;
                           ++refusals_;
                         }));
}

void ConnectionQueue::begin_run(size_t count) {
  Request& first = queue_.front();
  if (first.keys > locked_keys_least) {
    if (catalog_ == 0)
      return await_leader(state::control_group);  // it tells the memory of the nodes
    if (const uint64_t most = routed_keys_max(routing_.control()); first.keys > most)
      return answer(first, too_many_keys_error(most));
  }
  if (!first.reads_without_locks()) {
    if (const GroupId lost = first.group_without_leader(routing_)) return await_leader(lost);
  }
  Run::Plan plan{.requests = {},
                 .tickets = {},
                 .deadline = deadline_of(first),
                 .shown = first.shown,
                 .blocking = first.blocks(),
                 .stale = first.is_stale(),
                 .bounds = first.bounds,
                 .too_stale_at = too_stale_at(first)};
  plan.requests.reserve(count);
  plan.tickets.reserve(count);
  std::vector<const Request*> requests(count);
  for (size_t i = 0; i < count; ++i) {
    requests[i] = &queue_[i];
    plan.requests.push_back(queue_[i].bytes);
    plan.tickets.push_back(queue_[i].ticket);
    plan.feeds_version = std::min(plan.feeds_version, queue_[i].feeds_version);
    if (queue_[i].has_scripts()) plan.script_flushes = routing_.script_flushes();
  }
  reach_ = count;
  ++open_;
  run_ = choose_run(routing_, owner_.combiner(), requests, std::move(plan),
                    {[this, count](Run::Outcome outcome) { on_run(count, std::move(outcome)); },
                     [this] { owner_.schedule(*this); }});
}

void ConnectionQueue::on_run(size_t count, Run::Outcome outcome) {
  obstacle_ = run_->obstacle();
  const bool with_control = run_->includes_control_group();
  run_.reset();
  std::vector<std::pair<Request*, Response>> replies;
  for (size_t i = 0; i < count; ++i) {
    if (outcome.needs_locks()) {
      queue_[i].needs_locks = true;
      queue_[i].is_plain |= outcome.again == Run::Outcome::Again::with_one_clock &&
                            queue_[i].command->number != state::number::exec;
    } else if (outcome.again == Run::Outcome::Again::one_by_one && count > 1) {
      // They were together only to save time.
      queue_[i].stays_apart |= i >= outcome.apart.first && i < outcome.apart.second;
    } else if (outcome.replies.empty() || i < outcome.replies.size()) {
      replies.emplace_back(&queue_[i], outcome.response(i));
    }
  }
  answer_after_catalog(with_control ? catalog_ : UINT64_MAX, std::move(replies));
  end_call();
}

}  // namespace coterie::shard
