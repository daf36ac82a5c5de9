// See lane.h.
#include "coterie/server/shard/router/lane.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/mutant.h"
#include "coterie/server/shard/router/choose_run.h"
#include "coterie/server/shard/router/view_route.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {

using state::Refusal;

// Of one round. A single request may be larger.
constexpr size_t round_requests_max = 1'024, round_bytes_max = 1u << 20;
// A pipeline runs as one transaction if it would otherwise need more rounds than a transaction takes. A
// round of reads needs no entry, and is quicker.
constexpr size_t shared_requests_max = 256, write_rounds_max = 3, read_rounds_max = 12;
constexpr Duration overdue_interval = milliseconds(100);

bool is_timeout(Failure failure) {
  return failure == Failure::unreachable || failure == Failure::unknown;
}

Reply end_of_scan() {
  ReplyBuilder reply;
  reply.array(2);
  reply.bulk("0");
  reply.array(0);
  return reply.take();
}

}  // namespace

void Lane::begin(uint64_t key, bool ordered) {
  key_ = key;
  ordered_ = ordered;
  look_at_ = progress_ = {0};
  refusals_ = 0;
  obstacle_ = {};
}

template <class Callback>
Done Lane::of_round(Callback done) {
  ++open_;
  return [this, alive = alive_, done = std::move(done)](Reply reply) {
    if (!*alive) return;
    done(std::move(reply));
    end_call();
  };
}

void Lane::end_call() {
  if (--open_ > 0) return;
  batches_.clear();
  look_at_ = refusals_ > 1 ? routing_.groups.now().monotonic + Routing::backoff(refusals_ - 1)
                           : Instant{0};
  owner_.schedule(*this);
}

void Lane::answer(Request& request, Reply reply) {
  if (!is_timeout(failure_of(reply)))
    progress_ = Instant::never();  // the next turn reads the clock
  refusals_ = 0;
  request.answered = true;
  if (request.wanted) owner_.answer(request.ticket, std::move(reply));
}

// A long pipeline may take longer than the timeout, as long as it moves.
Instant Lane::deadline_of(const Request& request) const {
  return std::max(request.arrived, progress_) + routing_.options.request_timeout;
}

bool Lane::is_waiting() const {
  if (run_ != nullptr) return run_->is_waiting();
  return !batches_.empty() && batches_[0].requests[0]->blocking && batches_[0].call != 0;
}

Instant Lane::next_deadline() const {
  if (run_ != nullptr) return run_->next_deadline();
  return empty() ? Instant::never() : look_at_;
}

void Lane::cancel(node::Ticket ticket) {
  auto found = std::ranges::lower_bound(queue_, ticket, {}, &Request::ticket);
  if (found == queue_.end() || found->ticket != ticket)  // adopted requests may be out of order
    found = std::ranges::find(queue_, ticket, &Request::ticket);
  found->wanted = false;
  if (!found->blocking || found != queue_.begin() || open_ == 0) return;
  if (run_ != nullptr && !run_->is_committing()) {
    run_.reset();
    end_call();
  } else if (!batches_.empty() && batches_[0].call != 0) {
    routing_.groups.cancel(batches_[0].call);
    end_call();
  }
}

std::optional<node::Recalled> Lane::recall(node::Ticket ticket) {
  const auto found = std::ranges::lower_bound(queue_, ticket, {}, &Request::ticket);
  if (found == queue_.end() || found->ticket != ticket || found->answered || found->blocking)
    return {};
  node::Recalled recalled{found->bytes, found->stale};
  if (std::cmp_greater_equal(found - queue_.begin(), reach_)) {
    if (found + 1 != queue_.end()) return {};
    owner_.release(*found);
    queue_.pop_back();
    return recalled;
  }
  if (open_ > 0 && found->read_call == 0 && !found->early_reply) return {};
  found->answered = true;  // so that it is dropped before the next round
  found->early_reply.reset();
  if (found->read_call != 0) {
    routing_.groups.cancel(std::exchange(found->read_call, 0));
    end_call();
  }
  return recalled;
}

bool Lane::unblock(node::Ticket ticket) {
  if (queue_.empty() || queue_.front().ticket != ticket || !queue_.front().blocking) return false;
  owner_.schedule(*this);
  if (run_ != nullptr) return run_->unblock();
  return !batches_.empty() && routing_.groups.unblock(batches_[0].call);
}

void Lane::turn(Instant now) {
  if (progress_ == Instant::never()) progress_ = now;
  if (run_ != nullptr) {
    if (queue_.front().wanted || !run_->is_waiting()) return run_->turn(now);
    return cancel(queue_.front().ticket);  // its client has left during a commit
  }
  if (now < look_at_) return;
  if (open_ > 0) {  // a request that waits for a lock has no timeout in its group
    look_at_ = now + overdue_interval;
    for (const Batch& batch : batches_) {
      if (batch.call != 0) routing_.groups.unblock(batch.call);
    }
    return;
  }
  while (open_ == 0) {
    if (progress_ == Instant::never()) progress_ = now;
    drop_finished(now);
    if (queue_.empty()) return;
    begin_round(now);
  }
  if (run_ != nullptr) run_->turn(now);
}

// They lie within the reach of the last round, unless the client has left. A client may send writes and
// leave without reading the replies, so those are still executed. Old ones are not: their client may have
// given up on them, and written newer values since.
void Lane::drop_finished(Instant now) {
  const auto is_finished = [&](const Request& request) {
    if (request.answered || request.wanted) return request.answered;
    return request.blocking || request.past_log ||
           now >= request.arrived + routing_.options.patience;
  };
  do {
    const auto end = queue_.begin() + static_cast<ptrdiff_t>(std::min(queue_.size(), reach_));
    const auto kept_end = std::remove_if(queue_.begin(), end, [&](const Request& request) {
      if (is_finished(request)) owner_.release(request);
      return is_finished(request);
    });
    queue_.erase(kept_end, end);
    reach_ = round_requests_max;
  } while (!queue_.empty() && is_finished(queue_.front()));
  reach_ = 1;
}

// Without a call, it has answered the first request.
void Lane::begin_round(Instant now) {
  Request& first = queue_.front();
  const Instant deadline = deadline_of(first) + routing_.groups.slow_sync() * syncs_of_a_request;
  look_at_ = first.blocking ? Instant::never() : deadline;
  catalog_ = routing_.coordinator.catalog();
  if (now >= deadline) {
    return answer(first, not_executed(routing_.trouble_with(obstacle_)));
  }
  if (!first.shown.empty() && first.slot && !first.skip_to_shown_slot(routing_))
    return answer(first, end_of_scan());
  if (first.awaits_feeds) return await_feeds(first);
  if (first.reads_view) return read_view(first);
  if (first.has_scripts && !first.scripts_known && !prepare_scripts(first)) return;
  if (const size_t count = requests_for_one_run(); count > 0) return begin_run(count);
  gather_batches();
  for (size_t i = 0; i < batches_.size(); ++i) {
    routing_.coordinator.flush(batches_[i].group);
    batches_[i].requests[0]->past_log ? send_reads(i) : send_through_log(i);
  }
}

// A script that one group has run must be known to EVALSHA in all. So the control group learns of it first.
// False: the round is taken up by that.
bool Lane::prepare_scripts(Request& request) {
  ScriptSources sources =
      script_sources(request, routing_.groups.local_state(state::control_group));
  request.scripts_known = true;
  if (sources.new_ones.empty() && !sources.some_unknown) return true;
  if (routing_.outages.is_down(state::control_group)) return true;  // others will say NOSCRIPT
  Done done = routing_.unless_control_is_down(of_round([this, &request](const Reply& reply) {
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

void Lane::await_feeds(Request& request) {
  request.awaits_feeds = false;
  owner_.collect_feeds(of_round([this, &request](const Reply& reply) {
    if (is_error(reply)) answer(request, reply);
  }));
}

void Lane::read_view(Request& request) {
  if (!knows_view(routing_.groups, request) && !std::exchange(request.view_sought, true)) {
    return routing_.catch_up(of_round([this, &request](const Reply& reply) {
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
      of_round([this, &request, route](Reply bytes) {
        RoutedReply reply(std::move(bytes));
        reply.answer ? on_refusal(request, route.group, *reply.answer)
                     : answer(request, route.reply_for(std::move(reply.bytes)));
      }));
}

// Without a round of prepare_scripts().
bool Lane::knows_scripts(Request& request) const {
  if (!request.has_scripts || request.scripts_known) return true;
  const ScriptSources sources =
      script_sources(request, routing_.groups.local_state(state::control_group));
  return request.scripts_known = sources.new_ones.empty() && !sources.some_unknown;
}

bool Lane::may_share_run(Request& request) const {
  return request.is_plain ||
         (request.may_be_staged && !request.needs_rehearsal && !request.sends_scripts &&
          routing_.has(Feature::staged_commits) && knows_scripts(request));
}

// 0: the next round goes to single groups.
size_t Lane::requests_for_one_run() {
  Request& first = queue_.front();
  if (first.is_seal && routing_.has(Feature::names_in_slots)) {
    size_t seals = 1;
    while (seals < std::min(queue_.size(), shared_requests_max) && queue_[seals].is_seal) ++seals;
    return seals;
  }
  GroupId previous = first.group(routing_);
  if (queue_.size() == 1 || (previous && !ordered_) || !may_share_run(first))
    return previous ? 0 : 1;
  const size_t alone = previous ? 0 : 1;
  size_t count = 1, bytes = first.bytes.size(), rounds = previous ? 1 : write_rounds_max;
  bool only_reads = first.past_log, only_writes = first.command->kind != state::CommandClass::read;
  for (; count < std::min(queue_.size(), shared_requests_max); ++count) {
    Request& request = queue_[count];
    if (!may_share_run(request) || (bytes += request.bytes.size()) > round_bytes_max) break;
    const GroupId group = request.group(routing_);
    rounds += !group ? write_rounds_max : group != previous ? 1 : 0;
    previous = group;
    only_writes = only_writes && request.command->kind != state::CommandClass::read;
    only_reads = only_reads && request.past_log;
  }
  // One commit beats two, but a few reads are better off without locks.
  if (only_writes && rounds > 1 && routing_.has(Feature::staged_commits) && !first.needs_rehearsal)
    return count;
  return rounds > (only_reads && alone == 0 ? read_rounds_max : write_rounds_max) ? count : alone;
}

void Lane::gather_batches() {
  const Request& first = queue_.front();
  const auto stands_alone = [](const Request& request) {
    return request.blocking || request.sends_scripts || !request.shown.empty();
  };
  size_t count = 0, bytes = 0;
  for (Request& request : queue_) {
    const GroupId group = request.group(routing_);
    bytes += request.bytes.size();
    if (count > 0) {
      if (!group || stands_alone(first) || stands_alone(request) || count == round_requests_max ||
          bytes > round_bytes_max || request.past_log != first.past_log)
        return;
      if (group != batches_[0].group && ordered_ && !COTERIE_MUTANT("shard-pipeline-overtakes"))
        return;
      if (!knows_scripts(request)) return;
    }
    auto batch = std::ranges::find(batches_, group, &Batch::group);
    if (batch == batches_.end()) batch = batches_.insert(batch, Batch{group});
    batch->requests.push_back(&request);
    if (group == state::control_group && routing_.tracking() != nullptr)
      request.list_reads(*routing_.tracking());
    reach_ = ++count;
  }
}

void Lane::send_through_log(size_t number) {
  Batch& batch = batches_[number];
  const Request& first = *batch.requests[0];
  state::RoutedHeader header{.catalog = catalog_, .deadline_ms = first.deadline_ms};
  header.surveyed = first.surveyed;
  if (first.sends_scripts) {
    header.scripts = script_sources(first, routing_.groups.local_state(state::control_group)).found;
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
      of_round([this, number](Reply reply) {
        on_routed(batches_[number], RoutedReply(std::move(reply)));
      }),
      alone ? std::span(&first.ticket, 1) : std::span<const uint64_t>(tickets));
}

void Lane::on_routed(Batch& batch, RoutedReply reply) {
  batch.call = 0;
  Request& first = *batch.requests[0];
  std::optional<state::RoutedOutcome>& outcome = reply.answer;
  // A failure is about the request as a whole, unless it is a blocking command's.
  if (reply.failure != Failure::none) {
    obstacle_ = batch.group;
    if (reply.failure == Failure::withdrawn && !first.blocking) return;
    for (Request* request : batch.requests) answer(*request, reply.bytes);
    return;
  }
  if (!outcome && batch.group != state::control_group) {
    ++routing_.counters.routed;
    return answer(first, std::move(reply.bytes));
  }
  if (!outcome) outcome.emplace().replies.push_back(std::move(reply.bytes));
  const size_t executed = std::min(outcome->replies.size(), batch.requests.size());
  routing_.counters.routed += executed;
  std::vector<std::pair<Request*, Reply>> replies;
  replies.reserve(executed);
  for (size_t i = 0; i < executed; ++i)
    replies.emplace_back(batch.requests[i], std::move(outcome->replies[i]));
  answer_after_catalog(batch.group == state::control_group ? catalog_ : UINT64_MAX,
                       std::move(replies));
  if (executed < batch.requests.size())
    on_refusal(*batch.requests[executed], batch.group, *outcome);
}

// A change of users, functions or settings is acknowledged when every group that can be reached has it.
void Lane::answer_after_catalog(uint64_t catalog_before,
                                std::vector<std::pair<Request*, Reply>> replies) {
  if (catalog_before == UINT64_MAX || routing_.coordinator.catalog() <= catalog_before ||
      COTERIE_MUTANT("shard-catalog-not-spread")) {
    for (auto& [request, reply] : replies) answer(*request, std::move(reply));
    return;
  }
  routing_.spread_catalog(of_round([this, replies = std::move(replies)](const Reply& /*reply*/) {
    for (const auto& [request, reply] : replies) answer(*request, reply);
  }));
}

void Lane::send_reads(size_t number) {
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
    request.read_call =
        routing_.groups.read(batch.group,
                             {request.command, view.db(), args, view.caller(), request.stale,
                              catalog_, request.ticket, at_any_replica},
                             of_round([this, number, i](Reply reply) {
                               on_read(batches_[number], i, std::move(reply));
                             }));
  }
}

void Lane::on_read(Batch& batch, size_t position, Reply reply) {
  batch.requests[position]->read_call = 0;
  if (batch.stopped) return;
  batch.requests[position]->early_reply = std::move(reply);
  for (; batch.answered < batch.requests.size(); ++batch.answered) {
    Request& request = *batch.requests[batch.answered];
    if (!request.early_reply) return;
    RoutedReply own(*std::exchange(request.early_reply, std::nullopt));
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

void Lane::on_refusal(Request& request, GroupId group, const state::RoutedOutcome& outcome) {
  obstacle_ = group;
  switch (outcome.refusal) {
    case Refusal::none:
    case Refusal::unrouted:
      return;
    case Refusal::moved:
      ++routing_.counters.redirected;
      if (refusals_++ == 0) routing_.catch_up([](const Reply& /*reply*/) {});
      return;
    case Refusal::locked:
      request.past_log = false;
      return;
    case Refusal::spans:
      request.needs_transaction = true;
      return;
    case Refusal::behind:
      ++refusals_;
      return routing_.coordinator.send_catalog(group, of_round([](const Reply& /*reply*/) {}));
    case Refusal::needs_survey:
      if (std::exchange(request.surveyed, true)) ++refusals_;
      return routing_.surveyor.survey(of_round([](const Reply& /*reply*/) {}));
    case Refusal::needs_script:
      request.past_log = false;
      request.sends_scripts = true;
      return;
    case Refusal::interrupted:
      request.bytes = outcome.command;
      request.deadline_ms = outcome.deadline_ms;
      request.arrived = routing_.groups.now().monotonic;
      return;
  }
}

void Lane::begin_run(size_t count) {
  const Request& first = queue_.front();
  Run::Plan plan{.requests = {},
                 .tickets = {},
                 .deadline = deadline_of(first),
                 .shown = first.shown,
                 .blocking = first.blocking,
                 .wait_until_ms = first.deadline_ms};
  plan.requests.reserve(count);
  plan.tickets.reserve(count);
  std::vector<const Request*> requests(count);
  for (size_t i = 0; i < count; ++i) {
    requests[i] = &queue_[i];
    plan.requests.push_back(queue_[i].bytes);
    plan.tickets.push_back(queue_[i].ticket);
  }
  reach_ = count;
  ++open_;
  run_ = choose_run(
      routing_, requests, std::move(plan),
      [this, count](Run::Outcome outcome) { on_run(count, std::move(outcome)); },
      [this] { owner_.schedule(*this); });
}

void Lane::on_run(size_t count, Run::Outcome outcome) {
  obstacle_ = run_->obstacle();
  const bool with_control = run_->includes_control_group();
  run_.reset();
  std::vector<std::pair<Request*, Reply>> replies;
  for (size_t i = 0; i < count; ++i) {
    if (outcome.needs_rehearsal) {
      queue_[i].needs_rehearsal = true;
    } else if (outcome.too_much && count > 1) {
      queue_[i].is_plain = queue_[i].may_be_staged = false;  // they were together only to save time
    } else if (outcome.replies.empty() || i < outcome.replies.size()) {
      replies.emplace_back(&queue_[i],
                           outcome.replies.empty() ? outcome.error : outcome.replies[i]);
    }
  }
  answer_after_catalog(with_control ? catalog_ : UINT64_MAX, std::move(replies));
  end_call();
}

}  // namespace coterie::shard
