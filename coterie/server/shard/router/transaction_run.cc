// See transaction_run.h.
#include "coterie/server/shard/router/transaction_run.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/mutant.h"
#include "coterie/server/node/messages/disks_full.h"
#include "coterie/server/shard/rehearsal/reply_parts.h"
#include "coterie/server/shard/rehearsal/split_commands.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {

using state::CommandView;

// A waiter looks at its keys so often, in case the one that was woken before it has died.
constexpr Duration await_time_max = seconds(5);

Payload with_arguments(const CommandView& request, Args args) {
  PayloadBuilder out;
  state::encode_command(out, request.command(), request.db(), args, request.caller());
  return out.take();
}

}  // namespace

TransactionRun::TransactionRun(Routing& routing, Plan plan, std::function<void(Outcome)> done,
                               std::function<void()> changed)
    : routing_(routing),
      plan_(std::move(plan)),
      done_(std::move(done)),
      changed_(std::move(changed)) {
  state::Scope scope;
  std::vector<std::string_view> args;
  for (Payload& bytes : plan_.requests) {
    const auto request = CommandView::trusted(bytes.view());
    request.args(args);
    db_ = request.db();
    scope.assign(state::command_table(), *state::command_by_number(request.command()), args);
    keys_.insert(scope.keys.begin(), scope.keys.end());
    names_.insert(names_.end(), scope.names.begin(), scope.names.end());
    records_.add(scope, request.caller().user);
    seals_ |= !scope.seal.empty();
    with_control_ |= scope.control;
    with_all_groups_ |= scope.all_groups;
    if (scope.feed) feed_ = {db_, std::string(*scope.feed)};
    with_all_ |= scope.everything || scope.cursor_slot.has_value();
    if (request.command() == state::number::revisions) watched_.assign(args.begin(), args.end());
    if (scope.guards.empty()) continue;
    guards_ = scope.guards;  // the groups check them
    const std::string none = state::encode_guards({});
    args[0] = none;
    bytes = with_arguments(request, args);
  }
  if (plan_.collects) {
    feed_ = plan_.collects->feed;
    keys_.insert(feed_->name);
    with_all_groups_ = true;
  }
  waits_ = with_all_;
}

TransactionRun::~TransactionRun() {
  *alive_ = false;
  if (!routing_.coordinator.is_closed()) cancel_calls();
}

Done TransactionRun::guarded(Done done) const {
  return [alive = alive_, done = std::move(done)](Reply reply) {
    if (*alive) done(std::move(reply));
  };
}

void TransactionRun::cancel_calls() {
  for (const CallId call : std::exchange(calls_, {})) routing_.groups.cancel(call);
}

// Locks that wait are taken one group after the other, each with a commit.
Instant TransactionRun::gives_up_at() const {
  return plan_.deadline + (routing_.groups.busy_time() - busy_before_) +
         routing_.groups.slow_sync() * (syncs_of_a_request + syncs_of_a_commit * groups_to_lock_);
}

// It stands still while nodes are busy.
Instant TransactionRun::idle_clock() const {
  return routing_.groups.now().monotonic - routing_.groups.busy_time();
}

Instant TransactionRun::next_deadline() const {
  if (stage_ == Stage::committing) return Instant::never();
  return stage_ == Stage::awaiting ? stage_ends_at_ : std::min(stage_ends_at_, gives_up_at());
}

void TransactionRun::turn(Instant now) {
  if (now < next_deadline()) return;
  if (stage_ == Stage::computing) return continue_rehearsal();
  if (unblocked_) return end({{reply_error("UNBLOCKED the request was cancelled")}});
  if (stage_ == Stage::awaiting) return end({{null_array()}});
  if (attempt_ != nullptr && attempt_->waits_for()) obstacle_ = attempt_->waits_for();
  if (now >= gives_up_at()) return fail(not_executed(routing_.trouble_with(obstacle_)));
  if (stage_ == Stage::pausing) return begin_attempt();
  if (stage_ == Stage::early) return commit(std::exchange(early_, {}));
  const Duration busy = routing_.groups.busy_time();
  const bool may_take_long = std::exchange(busy_before_locks_, busy) != busy || waits_ ||
                             routing_.groups.slow_sync().ns > 0;
  // Locks must not be held while a group is without a majority.
  if (!may_take_long || !routing_.groups.leader(obstacle_)) return restart_after(obstacle_);
  stage_ends_at_ = now + routing_.options.patience;
}

bool TransactionRun::unblock() {
  if (stage_ != Stage::awaiting) return false;
  restart();
  unblocked_ = true;
  return true;
}

void TransactionRun::end_attempt() {
  rehearsal_.reset();
  queries_.reset();
  attempt_.reset();
}

void TransactionRun::restart(Duration pause) {
  *std::exchange(alive_, std::make_shared<bool>(true)) = false;
  cancel_calls();
  if (attempt_ != nullptr) ++routing_.counters.restarts;
  end_attempt();
  stage_ = Stage::pausing;
  stage_ends_at_ = routing_.groups.now().monotonic + pause;
  changed_();
}

// Without locks, until the group has answered a read.
void TransactionRun::restart_after(GroupId group) {
  restart();
  obstacle_ = group;
  stage_ = Stage::probing;
  stage_ends_at_ = Instant::never();
  const state::ShardMap& map = *routing_.groups.map();
  if (map.find(group) == nullptr) return restart();
  // A node that was removed is refused at once, and must not flood the other groups with attempts.
  const Instant soon = routing_.groups.now().monotonic + milliseconds(1);
  const auto go_on = [this, soon](const Reply& reply) {
    calls_.clear();
    const bool is_refused = is_error(reply) && routing_.groups.now().monotonic < soon;
    is_refused ? restart(Routing::backoff(++moves_)) : restart();
  };
  calls_.push_back(catch_up_with(routing_.groups, group, guarded(go_on)));
}

void TransactionRun::add_collection(Rehearsed& rehearsed) {
  for (auto& [group, drain] : collection_.drains)
    rehearsed.steps[group].push_back(std::move(drain));
  if (collection_.append)
    rehearsed.steps[collection_.owner].push_back(*std::move(collection_.append));
}

// Also one that has only read: the decision proves that none of its locks was released meanwhile.
void TransactionRun::commit(Rehearsed rehearsed) {
  add_collection(rehearsed);
  for (const GroupId group : rehearsed.growing) {
    if (const auto full = no_room_.find(group); full != no_room_.end()) {
      if (full->second != state::no_room_before_eviction)
        return fail(reply_error(full->second), true);
      obstacle_ = group;
      return restart(Routing::backoff(1));  // its own locks may be in the way of eviction
    }
    // Only the home could refuse the commit. The others must apply whatever it has decided.
    if (routing_.groups.has_full_disks(group)) {
      return fail(reply_error(fmt::format("{} (group {})", node::disks_full_error, group)), true);
    }
  }
  if (rehearsed.steps.empty() && COTERIE_MUTANT("shard-reads-skip-the-decision"))
    return end({std::move(rehearsed.replies)});
  // While the keys are locked, so that the news of their next change comes later.
  if (state::Activity* tracking = routing_.tracking()) {
    for (state::KeyAccess& read : rehearsed.reads) {
      read.origin.number = plan_.tickets[read.origin.number - 1];
      tracking->accesses.push_back(std::move(read));
    }
  }
  stage_ = Stage::committing;
  attempt_->tell_time(rehearsed.told_us);
  auto steps = std::move(rehearsed.steps);
  // A client must hear that its cached keys have changed before it can read them again.
  if (routing_.has(Feature::staged_commits) && routing_.tracking() == nullptr)
    attempt_->answer_early();
  if (routing_.tracking() != nullptr && !plan_.tickets.empty())
    attempt_->commit_for(plan_.tickets.back());
  attempt_->commit(std::move(steps),
                   [this, result = std::move(rehearsed)](Attempt::Fate fate, const Reply& error) {
                     if (fate == Attempt::Fate::unknown) return fail(error);
                     if (fate == Attempt::Fate::aborted) {
                       ++suspicions_;
                       return error.empty() ? restart() : fail(not_executed_because_of(error));
                     }
                     if (!collection_.is_complete) {
                       end_attempt();
                       return restart(Routing::backoff(++moves_));
                     }
                     if (plan_.collects) return end({});
                     ++routing_.counters.transactions;
                     if (!wait_until_) report(result);  // a command that waits counts once
                     if (plan_.blocking && is_null(result.replies[0]))
                       return await_push(result.wait_args);
                     end({result.replies});
                   });
}

void TransactionRun::report(const Rehearsed& rehearsed) const {
  node::ClientSink* clients = routing_.options.clients;
  if (clients == nullptr) return;
  for (const CallTrace& trace : rehearsed.traces)
    replay(trace, plan_.tickets[trace.number - 1], clients->observer(), clients->key_activity());
}

void TransactionRun::await_push(const std::vector<std::string>& wait_args) {
  const Instant now = routing_.groups.now().monotonic;
  const Payload bytes = plan_.requests[0];
  const auto request = CommandView::trusted(bytes.view());
  std::vector<std::string_view> args;
  request.args(args);
  const state::CommandDefinition& command = *state::command_by_number(request.command());
  if (!wait_until_) {
    int64_t ms = blocking_timeout_ms(command, args);
    if (ms > 0 && plan_.wait_until_ms)
      ms = std::clamp<int64_t>(*plan_.wait_until_ms - attempt_->time_ms(), 1, ms);
    wait_until_ = ms == 0 ? Instant::never() : now + milliseconds(ms);
  }
  std::vector<std::string_view> keys;
  state::add_named_keys(command, args, keys);
  if (command.split == state::Split::move_element) keys.resize(1);
  if (!wait_args.empty())
    plan_.requests[0] =
        with_arguments(request, std::vector<std::string_view>(wait_args.begin(), wait_args.end()));
  std::map<GroupId, std::vector<state::Guard>> guards;
  for (const std::string_view key : keys)
    guards[known_.keys.find(key)->second.group].push_back(
        {db_, std::string(key), seen_[std::string(key)]});
  end_attempt();
  stage_ = Stage::awaiting;
  stage_ends_at_ = *wait_until_;
  changed_();
  moves_ = suspicions_ = 0;
  const auto wake = [this](const Reply& reply) {
    plan_.deadline = routing_.groups.now().monotonic + routing_.options.request_timeout;
    busy_before_ = routing_.groups.busy_time();
    restart(is_error(reply) ? Routing::backoff(4) : Duration());
  };
  for (const auto& [group, own] : guards) {
    const state::Await await{Payload::copy_of(state::encode_guards(own)),
                             await_time_max.ns / 1'000'000};
    calls_.push_back(send_operation(routing_.groups, group, await, guarded(wake)));
  }
}

void TransactionRun::fail(Reply error, bool too_much) { end({{}, std::move(error), too_much}); }

void TransactionRun::end(Outcome outcome) {
  long_script_.reset();
  *alive_ = false;
  cancel_calls();
  end_attempt();
  stage_ = Stage::committing;  // it has no deadline
  std::exchange(done_, nullptr)(std::move(outcome));
}

}  // namespace coterie::shard
