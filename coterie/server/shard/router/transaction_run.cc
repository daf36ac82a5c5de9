// See transaction_run.h.
#include "coterie/server/shard/router/transaction_run.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/mutant.h"
#include "coterie/base/random.h"
#include "coterie/server/node/messages/disks_full.h"
#include "coterie/server/shard/rehearsal/reply_parts.h"
#include "coterie/server/shard/rehearsal/split_commands.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/sharding/record_codec.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {

using state::CommandView;

constexpr uint32_t small_key_bytes = 4'096;  // such keys are fetched with their locks
// All groups are locked after so many rounds of locks in one attempt, or so many attempts that have met a
// lock on a key that they found on their way.
constexpr unsigned lock_rounds_max = 16, widenings_max = 3;
// The time of the rehearsal follows the groups' only for so many rounds of locks. A script that chooses a key
// by the time, or by chance, would otherwise find another one in every round.
constexpr unsigned timed_rounds_max = 3;
// After so many rounds of trials the large values are fetched, four times as large ones each time.
constexpr unsigned trial_rounds_a_fetch = 4;
// A waiter looks at its keys so often, in case the one that was woken before it has died.
constexpr Duration await_time_max = seconds(5);

Reply null_array() {
  ReplyBuilder reply;
  reply.null_array();
  return reply.take();
}

Payload with_arguments(const CommandView& request, Args args) {
  PayloadBuilder out;
  state::encode_command(out, request.command(), request.db(), args, request.caller());
  return out.take();
}

Reply too_large_error(std::string_view verb, uint64_t bytes_max) {
  return reply_error(
      fmt::format("ERR not executed: the keys are in different groups, and more than {} MiB would "
                  "be {} between "
                  "them. Give the keys the same hash tag, or do less at a time",
                  bytes_max >> 20, verb));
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
  return plan_.deadline +
         routing_.groups.slow_sync() * (syncs_of_a_request + syncs_of_a_commit * groups_to_lock_);
}

Instant TransactionRun::next_deadline() const {
  if (stage_ == Stage::committing) return Instant::never();
  return stage_ == Stage::awaiting ? stage_ends_at_ : std::min(stage_ends_at_, gives_up_at());
}

void TransactionRun::turn(Instant now) {
  if (now < next_deadline()) return;
  if (unblocked_) return end({{reply_error("UNBLOCKED the request was cancelled")}});
  if (stage_ == Stage::awaiting) return end({{null_array()}});
  if (attempt_ != nullptr && attempt_->waits_for()) obstacle_ = attempt_->waits_for();
  if (now >= gives_up_at()) return fail(not_executed(routing_.trouble_with(obstacle_)));
  if (stage_ == Stage::pausing) return begin_attempt();
  const bool may_take_long = waits_ || routing_.groups.slow_sync().ns > 0;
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

void TransactionRun::restart(Duration pause) {
  *std::exchange(alive_, std::make_shared<bool>(true)) = false;
  cancel_calls();
  if (attempt_ != nullptr) ++routing_.counters.restarts;
  attempt_.reset();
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
  calls_.push_back(catch_up_with(routing_.groups, group, guarded([this](const Reply& /*reply*/) {
                                   calls_.clear();
                                   restart();
                                 })));
}

void TransactionRun::begin_attempt() {
  if (routing_.coordinator.catalog() == 0) return restart_after(state::control_group);
  if (!COTERIE_MUTANT("shard-restart-keeps-values")) known_ = {};
  known_.whole_groups.clear();
  known_.has_control = false;
  collection_ = {};
  locked_at_.clear();
  no_room_.clear();
  guards_hold_ = true;
  too_large_ = false;
  lock_rounds_ = trial_rounds_ = 0;
  fetched_bytes_ = 0;
  lock(keys_, true);
}

std::map<GroupId, state::Lock> TransactionRun::locks_for(const std::set<std::string>& keys,
                                                         bool first) {
  std::map<GroupId, state::Lock> locks;
  for (const std::string& key : keys)
    locks[routing_.owner_of(state::key_slot(key))].keys.push_back(key);
  if (with_control_ && !known_.has_control) locks[state::control_group].names = names_;
  if (first && with_all_) {
    for (const GroupId group : plan_.shown.empty() ? routing_.groups_with_slots() : plan_.shown)
      locks[group].all = true;
  }
  if (first && with_all_groups_) lock_all_groups(locks);
  if (locks.empty()) locks[routing_.owner_of(0)];
  for (auto& [group, lock] : locks) {
    lock.db = db_;
    lock.fetch_bytes = watched_.empty() ? small_key_bytes : 0;
    lock.wakes = plan_.blocking;
    std::vector<state::Guard> guards;
    for (const state::Guard& guard : guards_) {
      if (first && routing_.owner_of(state::key_slot(guard.key)) == group) guards.push_back(guard);
    }
    if (!guards.empty()) lock.guards = Payload::copy_of(state::encode_guards(guards));
  }
  return locks;
}

void TransactionRun::lock_all_groups(std::map<GroupId, state::Lock>& locks) const {
  for (const GroupId group : routing_.founded_groups()) {
    if (retired_.contains(group)) continue;
    state::Lock& lock = locks[group];
    lock.all |= with_all_ && plan_.shown.empty();
    lock.collects = feed_;
    if (feed_) lock.names.push_back(fmt::format("feed {} {}", unsigned{feed_->db}, feed_->name));
    if (plan_.collects) lock.clock = plan_.collects->clock;
  }
}

// The control group has granted a lock, so this node's map is up to date.
bool TransactionRun::has_missed_a_group(const Attempt::LockResult& result) const {
  return with_all_groups_ && lock_rounds_ == 1 &&
         std::ranges::any_of(routing_.founded_groups(), [&](GroupId group) {
           return !result.granted.contains(group) && !retired_.contains(group);
         });
}

void TransactionRun::add_collection(Rehearsed& rehearsed) {
  for (auto& [group, drain] : collection_.drains)
    rehearsed.steps[group].push_back(std::move(drain));
  if (collection_.append)
    rehearsed.steps[collection_.owner].push_back(*std::move(collection_.append));
}

void TransactionRun::lock(const std::set<std::string>& keys, bool first) {
  std::map<GroupId, state::Lock> locks = locks_for(keys, first);
  if (first) {
    // The control group has the most voters, and the rest of the cluster waits for it.
    // The entries of a collection pass through one log only if the home is where they go.
    const GroupId home =
        plan_.collects ? routing_.owner_of(state::key_slot(feed_->name)) : locks.rbegin()->first;
    const Duration patience = routing_.options.patience * (int64_t{1} << std::min(suspicions_, 4u));
    attempt_ = std::make_unique<Attempt>(routing_.coordinator, home, patience);
    groups_to_lock_ = std::ssize(locks);
    known_.seed = mix_seed(attempt_->id().run, attempt_->id().number);
  }
  std::map<GroupId, std::vector<std::string>> asked;
  for (const auto& [group, one] : locks) asked[group] = one.keys;
  ++lock_rounds_;
  stage_ = Stage::locking;
  stage_ends_at_ = routing_.groups.now().monotonic + routing_.options.patience;
  if (!first) changed_();
  attempt_->lock(std::move(locks), first && waits_,
                 [this, asked = std::move(asked)](Attempt::LockResult result) {
                   on_locked(asked, std::move(result));
                 });
}

bool TransactionRun::owns_all_slots() const {
  state::SlotSet slots;
  for (const auto& [group, ranges] : known_.whole_groups) slots |= state::slot_set_of(ranges);
  return slots.all() || !plan_.shown.empty() || COTERIE_MUTANT("shard-flush-misses-moved-slots");
}

void TransactionRun::on_locked(const std::map<GroupId, std::vector<std::string>>& keys,
                               Attempt::LockResult result) {
  using enum state::Locked::Outcome;
  if (result.refused_by) obstacle_ = result.refused_by;
  // The group answers reads, so the next attempt would begin at once, and meet the same error.
  if (result.failure == Failure::disks_full || result.failure == Failure::rejected)
    return fail(result.error, true);
  if (!result.error.empty()) return restart_after(result.refused_by);
  // Nothing else makes a group refuse a lock without keys in this way.
  if (result.outcome == moved && keys.at(result.refused_by).empty())
    retired_.insert(result.refused_by);
  uint64_t catalog = 0, feeds_version = 0;
  for (const auto& [group, locked] : result.granted) {
    catalog = std::max(catalog, locked.catalog);
    feeds_version = std::max(feeds_version, locked.feeds_version);
    if (!locked.owned.empty() || std::ranges::count(plan_.shown, group) > 0)
      known_.whole_groups[group] = locked.owned;
  }
  if (result.outcome == moved || (result.outcome == granted && with_all_ && !owns_all_slots())) {
    routing_.catch_up([](const Reply& /*reply*/) {});
    return restart(Routing::backoff(++moves_));
  }
  if (result.outcome == busy && lock_rounds_ > 1 && ++widenings_ >= widenings_max &&
      !std::exchange(with_all_, true))
    ++routing_.counters.escalations;
  waits_ |= result.outcome == busy;
  suspicions_ += result.outcome == aborted ? 1 : 0;
  if (result.outcome != granted || has_missed_a_group(result)) return restart();
  if (catalog > routing_.coordinator.catalog() ||
      feeds_version >
          routing_.groups.local_state(state::control_group)->data().shard->feeds_version)
    return restart_after(state::control_group);
  for (const auto& [group, locked] : result.granted) {
    locked_at_[group] = {locked.time_ms, locked.revision};
    guards_hold_ &= locked.guards_hold;
    if (!locked.no_room.empty()) no_room_[group] = locked.no_room;
    const std::vector<std::string>& asked = keys.at(group);
    for (size_t i = 0; i < std::min(asked.size(), locked.seen.size()); ++i)
      seen_[asked[i]] = locked.seen[i];
    learn(group, asked, locked.fetched);
  }
  known_.has_control = with_control_;
  if (with_all_groups_ && lock_rounds_ == 1) {
    known_.all_groups.clear();
    for (const auto& [group, locked] : result.granted) known_.all_groups.push_back(group);
    const auto until = plan_.collects ? std::optional(plan_.collects->clock) : std::nullopt;
    if (feed_) collection_ = plan_collection(*feed_, result.granted, until);
    known_.feed = feed_;
    known_.feed_position = collection_.position;
  }
  plan_.collects || !collection_.is_complete ? commit({}) : rehearse_again();
}

void TransactionRun::learn(GroupId group, const std::vector<std::string>& keys,
                           const state::Fetched& fetched) {
  const auto [time_ms, revision] = locked_at_[group];
  for (const std::string& key : keys)
    known_.keys.try_emplace(key, Knowledge::Key{group, time_ms, revision}).first->second.large =
        false;
  for (const uint32_t large : fetched.large) {
    if (large < keys.size()) known_.keys[keys[large]].large = true;
  }
  state::decode_records(fetched.records.view(), [&](state::DecodedRecord&& record) {
    const state::KeyPlace place(record.key);
    if (COTERIE_MUTANT("shard-restart-keeps-values") && known_.values.find(record.db, place, 0))
      return;
    known_.values.put(record.db, place, std::move(record.value), record.revision,
                      record.deadline_ms);
  });
  fetched_bytes_ += fetched.records.size();
  routing_.counters.fetched_bytes += fetched.records.size();
}

void TransactionRun::rehearse_again() {
  if (too_large_ || fetched_bytes_ > fetched_bytes_max)
    return fail(too_large_error("fetched", fetched_bytes_max), true);
  Rehearsed rehearsed;
  if (!guards_hold_) {
    rehearsed.replies = {null_array()};
  } else if (!watched_.empty()) {
    ReplyBuilder seen;
    seen.array(watched_.size());
    for (const std::string& key : watched_) seen.integer(static_cast<int64_t>(seen_[key]));
    rehearsed.replies = {seen.take()};
  } else {
    if (known_.tried.empty() && lock_rounds_ <= timed_rounds_max) {
      known_.time_ms = attempt_->time_ms();
      known_.revision = attempt_->revision();
    }
    rehearsed = rehearse(routing_.groups.local_state(state::control_group)->data(), known_,
                         plan_.requests, reporting());
  }
  if (rehearsed.outgrown || rehearsed.step_bytes > step_bytes_max)
    return fail(too_large_error("sent", step_bytes_max), true);
  if (rehearsed.is_complete()) return commit(std::move(rehearsed));
  const bool has_all = !known_.whole_groups.empty() && plan_.shown.empty();
  with_control_ |= rehearsed.needs_control;
  if (!has_all) keys_.insert(rehearsed.unknown_keys.begin(), rehearsed.unknown_keys.end());
  const bool needs_locks = rehearsed.needs_control || (!has_all && !rehearsed.unknown_keys.empty());
  if (!with_all_ && (rehearsed.needs_all || (needs_locks && lock_rounds_ >= lock_rounds_max))) {
    with_all_ = waits_ = true;
    ++routing_.counters.escalations;
    return restart();
  }
  if (rehearsed.needs_all) {  // the slots have left the groups that were shown
    return fail(reply_error("TRYAGAIN the slots of this node have moved"));
  }
  if (needs_locks) return lock(has_all ? std::set<std::string>() : rehearsed.unknown_keys, false);
  if (!rehearsed.unknown_keys.empty()) return fetch(rehearsed.unknown_keys, small_key_bytes, false);
  if (!rehearsed.whole_values.empty())
    return fetch(rehearsed.whole_values, fetched_bytes_max, true);
  try_steps(std::move(rehearsed.trials));
}

void TransactionRun::fetch(const std::set<std::string>& keys, uint64_t bytes, bool must_fit) {
  std::map<GroupId, state::Rehearse> requests;
  std::map<GroupId, std::vector<std::string>> asked;
  for (const std::string& key : keys) {
    const auto known = known_.keys.find(key);
    GroupId owner = known != known_.keys.end() ? known->second.group : GroupId();
    const uint16_t slot = state::key_slot(key);
    for (const auto& [group, ranges] : known_.whole_groups) {
      if (!owner && state::has_slot(ranges, slot)) owner = group;
    }
    asked[owner].push_back(key);
  }
  for (const auto& [group, own] : asked)
    requests[group] = {.id = {}, .keys = own, .fetch_bytes = bytes};
  ask_groups(std::move(requests),
             [this, asked, must_fit](GroupId group, const state::Rehearsed& got) {
               too_large_ |= must_fit && !got.fetched.large.empty();
               learn(group, asked.at(group), got.fetched);
             });
}

// A script whose commands on a large value each depend on the reply before would need a round for each.
void TransactionRun::try_steps(std::map<GroupId, Trial> trials) {
  const unsigned fetches = ++trial_rounds_ / trial_rounds_a_fetch;
  const uint64_t bytes = uint64_t{small_key_bytes} << 2 * std::min(fetches + 1, 8u);
  std::set<std::string> large;
  if (trial_rounds_ % trial_rounds_a_fetch == 0 &&
      fetched_bytes_ + bytes <= fetched_bytes_max / 2) {
    for (const auto& [name, key] : known_.keys) {
      if (key.large && trials.contains(key.group)) large.insert(name);
    }
  }
  if (!large.empty()) return fetch(large, bytes, false);
  std::map<GroupId, state::Rehearse> requests;
  for (auto& [group, trial] : trials) requests[group].steps = std::move(trial.steps);
  ask_groups(std::move(requests), [this, trials](GroupId group, const state::Rehearsed& got) {
    const std::vector<uint64_t>& hashes = trials.at(group).hashes;
    for (size_t i = 0; i < std::min(hashes.size(), got.replies.size()); ++i)
      known_.tried[hashes[i]] = got.replies[i];
  });
}

void TransactionRun::ask_groups(std::map<GroupId, state::Rehearse> requests,
                                std::function<void(GroupId, state::Rehearsed)> take) {
  stage_ = Stage::trying;
  stage_ends_at_ = Instant::never();
  const auto missing = std::make_shared<size_t>(requests.size());
  for (auto& [group, request] : requests) {
    request.id = attempt_->id();
    request.divisible = plan_.requests.size() > 1;
    request.locks = attempt_->locks_in(group);
    const Payload bytes = state::encode(request);
    const std::string_view argument = bytes.view();
    const auto on_reply = [this, missing, take, asked = group](const Reply& reply) {
      GroupReply<state::Rehearsed> got(reply);
      obstacle_ = asked;
      if (got.failure == Failure::rejected) return fail(reply, true);
      if (!got.answer) return restart_after(asked);
      if (!got.answer->holds_locks) return ++suspicions_, restart();
      take(asked, *std::move(got.answer));
      if (--*missing > 0) return;
      calls_.clear();
      rehearse_again();
    };
    calls_.push_back(routing_.groups.read(
        group,
        {.command = state::command_by_number(state::number::rehearse), .args = {&argument, 1}},
        guarded(on_reply)));
  }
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
  auto steps = std::move(rehearsed.steps);
  attempt_->commit(std::move(steps),
                   [this, result = std::move(rehearsed)](Attempt::Fate fate, const Reply& error) {
                     if (fate == Attempt::Fate::unknown) return fail(error);
                     if (fate == Attempt::Fate::aborted) {
                       ++suspicions_;
                       return error.empty() ? restart() : fail(not_executed_because_of(error));
                     }
                     if (!collection_.is_complete) {
                       attempt_.reset();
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

Reporting TransactionRun::reporting() const {
  Reporting reporting{.clock = [this] { return routing_.groups.now().monotonic; },
                      .reads = routing_.tracking() != nullptr};
  node::ClientSink* clients = routing_.options.clients;
  if (clients != nullptr && clients->observer() != nullptr)
    reporting.words_from = clients->observer()->wants_words_from();
  return reporting;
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
  attempt_.reset();
  stage_ = Stage::awaiting;
  stage_ends_at_ = *wait_until_;
  changed_();
  moves_ = suspicions_ = 0;
  const auto wake = [this](const Reply& reply) {
    plan_.deadline = routing_.groups.now().monotonic + routing_.options.request_timeout;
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
  *alive_ = false;
  cancel_calls();
  attempt_.reset();
  stage_ = Stage::committing;  // it has no deadline
  std::exchange(done_, nullptr)(std::move(outcome));
}

}  // namespace coterie::shard
