// See write_driver.h.
#include "coterie/server/shard/router/write_driver.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/base/random.h"
#include "coterie/server/shard/rehearsal/reply_parts.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::shard {

namespace {
constexpr unsigned staged_attempts_max = 4;
constexpr int64_t looks_within_patience = 10;
constexpr Duration script_pause = milliseconds(1);  // between the slices of a long script
}  // namespace

WriteDriver::WriteDriver(Routing& routing, Plan plan, Listener listener)
    : routing_(routing),
      plan_(std::move(plan)),
      listener_(std::move(listener)),
      work_(std::make_unique<LockedWork>(routing, plan_)),
      busy_before_(routing.groups.busy_time()) {}

WriteDriver::WriteDriver(Routing& routing, Plan plan, Listener listener, StagePlan stages)
    : routing_(routing),
      plan_(std::move(plan)),
      listener_(std::move(listener)),
      stages_(std::move(stages)) {}

WriteDriver::WriteDriver(Routing& routing, Plan plan, Listener listener,
                         std::unique_ptr<SealTally> seals)
    : routing_(routing),
      plan_(std::move(plan)),
      listener_(std::move(listener)),
      seals_(std::move(seals)) {}

bool WriteDriver::may_enter(Phase next) const {
  using enum Phase;
  const auto from = [this](auto... phases) { return ((phase_ == phases) || ...); };
  const bool rehearses = from(locking, asking_owners, computing);
  const bool holds_nothing = !votes_ && attempt_ == nullptr && calls_.empty();
  switch (next) {
    case pausing:
      return holds_nothing && !from(sealing, withdrawing, publishing, ended);
    case probing:
    case voting:
      return holds_nothing && from(pausing);
    case sealing:
      return from(pausing, sealing);
    case withdrawing:
      return from(voting);
    case publishing:
      return holds_nothing && from(voting, withdrawing);
    case locking:
      return rehearses || from(pausing);
    case asking_owners:
    case computing:
    case early:
      return rehearses;
    case committing:
      return rehearses || from(early);
    case ended:
      return holds_nothing && !from(ended);
  }
  return false;
}

void WriteDriver::enter(Phase next, Instant due) {
  COTERIE_ASSERT(may_enter(next));
  phase_ = next;
  due_at_ = due;
}

// Only before a commit with locks. Those that wait are taken one group after the other, each with a commit.
Instant WriteDriver::gives_up_at() const {
  if (work_ == nullptr || is_committing() || phase_ == Phase::ended) return Instant::never();
  return plan_.deadline + (routing_.groups.busy_time() - busy_before_) +
         routing_.groups.slow_sync() * (syncs_of_a_request + syncs_of_a_commit * groups_to_lock_);
}

Instant WriteDriver::next_deadline() const { return std::min(due_at_, gives_up_at()); }

Run::Outcome WriteDriver::timed_out() const {
  return Outcome::failed(Failure::unreachable, not_executed(routing_.trouble_with(obstacle_)));
}

void WriteDriver::turn(Instant now) {
  const Instant timeout = gives_up_at();
  if (now < std::min(due_at_, timeout)) return;
  if (phase_ == Phase::computing) return follow(work_->rehearse(*queries_));
  if (attempt_ != nullptr && attempt_->waits_for()) obstacle_ = attempt_->waits_for();
  if (now >= timeout) return perform(timed_out());
  if (phase_ == Phase::voting) return watch_votes(now);
  if (phase_ == Phase::locking) return watch_locks(now);
  if (phase_ == Phase::early) return perform(write_step::Commit{});
  begin_attempt(now);
}

void WriteDriver::begin_attempt(Instant now) {
  COTERIE_ASSERT(phase_ == Phase::pausing || phase_ == Phase::sealing);
  if (stages_ && plan_.script_flushes < routing_.script_flushes())
    return perform(Outcome::with_locks());  // the lane prepares the scripts again
  if (stages_) return stage(now);
  if (seals_ != nullptr) return seal(now);
  if (work_->locks().has_too_many_keys()) return perform(too_many_keys(routing_));
  if (routing_.coordinator.catalog() == 0)
    return perform(write_step::AwaitGroup{state::control_group});
  lock(work_->begin_attempt());
}

void WriteDriver::end_attempt() {
  calls_.abandon();
  if (votes_) routing_.coordinator.end(votes_->id());
  votes_.reset();
  if (work_ != nullptr) work_->end_attempt();
  latecomers_ = 0;
  queries_.reset();
  attempt_.reset();
}

void WriteDriver::restart(Duration pause) {
  if (votes_ || attempt_ != nullptr) ++routing_.counters.restarts;
  end_attempt();
  enter(Phase::pausing, stages_ ? Instant{0} : time() + pause);
  listener_.changed();
}

void WriteDriver::follow(WriteStep step) {
  if (step.obstacle) obstacle_ = step.obstacle;
  std::visit([this](auto& one) { this->perform(std::move(one)); }, step.action);
}

void WriteDriver::perform(Outcome outcome) {
  end_attempt();
  enter(Phase::ended);
  std::exchange(listener_.done, nullptr)(std::move(outcome));
}

// Seals

void WriteDriver::seal(Instant now) {
  if (auto outcome = seals_->outcome()) return perform(*std::move(outcome));
  if (now >= plan_.deadline + routing_.groups.slow_sync() * syncs_of_a_request)
    return perform(timed_out());
  enter(Phase::sealing, now + Routing::backoff(++tries_) * 4);
  bool all_are_down = true;
  for (const state::GroupRecord& group : routing_.groups.map()->groups) {
    if (!seals_->lacks_any(group.slots)) continue;
    obstacle_ = group.id;
    if (routing_.outages.is_down(group.id)) continue;
    all_are_down = false;
    send_seals(group.id, false);
  }
  if (all_are_down) send_seals(state::control_group, true);
}

void WriteDriver::send_seals(GroupId group, bool voids) {
  if (calls_.has(group)) return;
  const auto take = [this, group, voids](const Response& reply) {
    calls_.answered(group);
    voids ? seals_->take_voided(GroupReply<uint64_t>(reply), timed_out())
          : seals_->take_sealed(GroupReply<state::Sealed>(reply));
    if (seals_->is_complete()) due_at_ = Instant{INT64_MIN};
    listener_.changed();
  };
  const auto operation = voids ? state::Operation(state::VoidNumbers{seals_->numbers()})
                               : state::Operation(state::Seal{seals_->numbers()});
  calls_.add(group, send_operation(routing_.groups, group, operation, take));
}

// Staged parts

void WriteDriver::stage(Instant now) {
  Coordinator& coordinator = routing_.coordinator;
  enter(Phase::voting, now + routing_.options.patience / looks_within_patience);
  ++tries_;
  staged_at_ = now;
  busy_before_round_ = routing_.groups.busy_time();
  votes_.emplace(coordinator.begin(), *stages_, plan_.requests.size() > 1);
  state::Stage operation{
      .id = votes_->id(),
      .rank = coordinator.next_rank(plan_.hot_group ? plan_.hot_group : stages_->shares()[0].group),
      .patience_ms = static_cast<uint32_t>(routing_.options.patience.ms()),
      .catalog = coordinator.catalog(),
      .indivisible = stages_->is_indivisible()};
  operation.participants.reserve(stages_->shares().size());
  for (const StagePlan::Share& share : stages_->shares())
    operation.participants.push_back({share.group, coordinator.epoch_of(share.group)});
  for (size_t i = 0; i < stages_->shares().size(); ++i) send_stage(i, operation);
}

void WriteDriver::send_stage(size_t index, state::Stage& operation) {
  StagePlan::Share& share = stages_->shares()[index];
  operation.may_publish = index == 0;
  operation.guards =
      share.guards.empty() ? Payload() : Payload::copy_of(state::encode_guards(share.guards));
  const Payload bytes = state::encode(state::StagingOperation(operation));
  const std::string_view args[] = {bytes.view(), share.commands};
  routing_.coordinator.settlements().send(share.group);
  const CallId call = routing_.groups.write(
      share.group, *state::command_by_number(state::number::staging), args,
      [this, wanted = calls_.token(), group = share.group, index,
       coordinator = &routing_.coordinator](Response reply) {
        GroupReply<state::Vote> vote(std::move(reply));
        if (*wanted) return on_vote(index, std::move(vote));
        // A resolver may have raised the epochs of many groups, and each would cost an attempt.
        if (vote.answer) coordinator->learn_epoch(group, vote.answer->epoch);
      },
      share.tickets);
  // The commands count only if they are committed.
  share.traces.assign(share.tickets.size(), {});
  routing_.groups.divert_traces(call, calls_.guard([&share](size_t position, CallTrace&& trace) {
    if (position < share.traces.size()) share.traces[position] = std::move(trace);
  }));
  routing_.groups.on_wait(
      call, calls_.guard([this, group = share.group] { follow(votes_->take_wait(group)); }));
}

void WriteDriver::on_vote(size_t index, GroupReply<state::Vote> reply) {
  COTERIE_ASSERT(phase_ == Phase::voting || phase_ == Phase::withdrawing);
  if (reply.answer && reply.answer->outcome != state::Vote::Outcome::staged) {
    const GroupId group = stages_->shares()[index].group;
    routing_.coordinator.learn_epoch(group, reply.answer->epoch);
    routing_.coordinator.learn_rank(reply.answer->rank);
    // The next Stage follows it in the group's log.
    if (reply.answer->outcome == state::Vote::Outcome::behind && phase_ == Phase::voting)
      routing_.coordinator.send_catalog(group, [](const Reply& /*reply*/) {});
  }
  follow(votes_->take_vote(index, std::move(reply), phase_ == Phase::withdrawing && is_late()));
}

void WriteDriver::watch_votes(Instant now) {
  const Groups& groups = routing_.groups;
  const std::vector<GroupId>& silent = votes_->silent();
  COTERIE_ASSERT(!silent.empty());
  due_at_ = now + routing_.options.patience / looks_within_patience;
  const auto lost = std::ranges::find_if(silent, [&](GroupId one) { return !groups.leader(one); });
  obstacle_ = lost != silent.end() ? *lost : silent.front();
  votes_->suspect(obstacle_);
  const Duration excused =
      groups.busy_time() - busy_before_round_ + groups.slow_sync() * syncs_of_a_request;
  if (lost != silent.end() || now >= staged_at_ + routing_.options.patience + excused) {
    COTERIE_COVERAGE_MARK("transaction: votes are withdrawn because a group is silent");
    perform(write_step::Withdraw{});
  }
}

void WriteDriver::perform(const write_step::Delegate& step) {
  COTERIE_ASSERT(phase_ == Phase::voting);
  COTERIE_COVERAGE_MARK("transaction: a verdict is delegated to a group that waits");
  send_staging(routing_.groups, step.group, state::Delegate{votes_->id(), step.others},
               [](const Reply& /*reply*/) {});
}

void WriteDriver::perform(write_step::Withdraw /*step*/) {
  enter(Phase::withdrawing);  // each withdrawal ends with a timeout of its own
  const Done take = calls_.guard([this](const Response& reply) {
    follow(votes_->take_withdrawal(GroupReply<state::Vote>(reply), is_late()));
  });
  for (const GroupId group : votes_->begin_withdrawal())
    send_staging(routing_.groups, group, state::Withdraw{votes_->id()}, take);
}

void WriteDriver::perform(const write_step::Settle& step) {
  COTERIE_ASSERT(step.verdict.commits && votes_->silent().empty());
  const bool publishes = votes_->publishes(), is_urgent = votes_->is_urgent() || tries_ > 1;
  end_attempt();
  ++routing_.counters.transactions;
  if (routing_.options.clients != nullptr) stages_->report(*routing_.options.clients);
  Settlements& settlements = routing_.coordinator.settlements();
  const auto answer = [this] { perform(Outcome{stages_->replies()}); };
  if (!publishes) {
    settlements.settle(step.verdict, stages_->participants(), is_urgent);
    return answer();
  }
  // No lock keeps a later message from overtaking these.
  enter(Phase::publishing);
  settlements.settle(step.verdict, stages_->participants(), true, calls_.guard(answer));
}

void WriteDriver::abort_votes() {
  COTERIE_ASSERT(votes_.has_value());
  routing_.coordinator.settlements().settle({votes_->id()}, stages_->participants(), true);
}

void WriteDriver::perform(write_step::StageAgain /*step*/) {
  const auto is_led = [&](GroupId group) { return bool{routing_.groups.leader(group)}; };
  if (tries_ == staged_attempts_max || !std::ranges::all_of(stages_->participants(), is_led)) {
    COTERIE_COVERAGE_MARK("transaction: staging is given up for locks");
    return perform(write_step::Abort{Outcome::with_locks()});
  }
  abort_votes();
  restart();
}

void WriteDriver::perform(write_step::Abort step) {
  abort_votes();
  if (step.outcome.replies.empty() && !step.outcome.needs_one_clock) ++routing_.counters.restarts;
  perform(std::move(step.outcome));
}

// Locks

void WriteDriver::lock(LockPlan::Locks locks) {
  const bool first = attempt_ == nullptr;
  COTERIE_ASSERT(first == (work_->locks().round() == 1));
  // No lock is taken or kept for the sake of a group that is known to be down.
  for (const auto& [group, one] : locks) {
    if (routing_.groups.leader(group)) continue;
    if (plan_.requests.size() <= 1) return perform(write_step::AwaitGroup{group});
    return perform(
        Outcome::one_by_one(Failure::unreachable, not_executed(routing_.trouble_with(group))));
  }
  if (first) {
    const GroupId home = work_->locks().home_for(locks);
    const Duration patience = routing_.options.patience * (int64_t{1} << std::min(suspicions_, 4u));
    attempt_ = std::make_unique<Attempt>(routing_.coordinator, home, patience);
    groups_to_lock_ = std::ssize(locks);
    Knowledge& known = work_->known();
    known.publisher = home;
    known.seed = mix_seed(attempt_->id().run, attempt_->id().number);
    queries_.emplace(routing_, *attempt_, known, plan_.requests.size() > 1);
  }
  enter(Phase::locking, time() + routing_.options.patience);
  busy_before_round_ = routing_.groups.busy_time();
  if (!first) listener_.changed();
  attempt_->lock(std::move(locks), work_->locks().waiting(),
                 [this](const Attempt::LockResult& result) {
                   COTERIE_ASSERT(phase_ == Phase::locking);
                   drop_latecomers_if_keys_expire(result);
                   follow(work_->take_locks(result, *attempt_, *queries_));
                 });
}

// Only pops: the locks may have been granted before the request arrived, and with them the times that TIME
// and a feed would go by.
bool WriteDriver::join(const Plan& plan) {
  if (phase_ != Phase::locking || work_->locks().waiting() != Waiting::by_rank || !plan_.blocking ||
      plan.requests.size() != 1 || plan.requests[0].view() != plan_.requests.back().view() ||
      !takes_latecomers_ || routing_.control().feeds != nullptr)
    return false;
  ++latecomers_;
  plan_.requests.push_back(plan.requests[0]);
  plan_.tickets.push_back(plan.tickets[0]);
  plan_.counted.insert(plan_.counted.end(), plan.counted.begin(), plan.counted.end());
  plan_.feeds_version = std::min(plan_.feeds_version, plan.feeds_version);
  queries_.emplace(routing_, *attempt_, work_->known(), true);
  return true;
}

// They could see a key that had expired before they came. Without replies, they are sent again.
void WriteDriver::drop_latecomers_if_keys_expire(const Attempt::LockResult& result) {
  const size_t count = plan_.requests.size() - std::exchange(latecomers_, 0);
  if (std::ranges::none_of(result.granted, [](const auto& one) { return one.second.may_expire; }))
    return;
  if (count < plan_.requests.size())
    COTERIE_COVERAGE_MARK("locks: pops that joined late are dropped, as a key may expire");
  plan_.requests.resize(count);
  plan_.tickets.resize(count);
  takes_latecomers_ = false;
}

void WriteDriver::watch_locks(Instant now) {
  const Duration busy = routing_.groups.busy_time();
  const bool may_take_long = std::exchange(busy_before_round_, busy) != busy ||
                             work_->locks().has_to_queue() || routing_.groups.slow_sync().ns > 0;
  // Locks must not be held while a group is without a majority.
  const bool is_led = bool{routing_.groups.leader(obstacle_)};
  // It may have waited by rank for a long transaction. In order, it holds fewer locks meanwhile.
  if (!may_take_long && is_led && work_->locks().waiting() == Waiting::by_rank)
    work_->locks().queue_from_now_on();
  if (!may_take_long || !is_led) {
    COTERIE_COVERAGE_MARK("locks: an attempt that waits for a group is aborted");
    return perform(write_step::AwaitGroup{obstacle_});
  }
  due_at_ = now + routing_.options.patience;
}

void WriteDriver::perform(const write_step::LockMore& step) {
  lock(work_->locks().further_locks(step.keys));
}

void WriteDriver::perform(write_step::Retry step) {
  using enum write_step::Retry::Cause;
  if (step.cause == moved_slots) {
    COTERIE_COVERAGE_MARK("move: a transaction begins again because its slots have left");
    routing_.catch_up([](const Reply& /*reply*/) {});
    return restart(Routing::backoff(++tries_));
  }
  if (step.cause == suspicion) ++suspicions_;
  restart(step.cause == eviction ? Routing::backoff(1) : Duration());
}

void WriteDriver::perform(write_step::AwaitGroup step) {
  restart();
  obstacle_ = step.group;
  if (routing_.groups.map()->find(step.group) == nullptr) return;
  enter(Phase::probing);
  // A node that was removed is refused at once, and must not flood the other groups with attempts.
  const auto go_on = [this, step, soon = time() + milliseconds(1)](const Response& reply) {
    calls_.answered(step.group);
    restart(is_error(reply) && time() < soon ? Routing::backoff(++tries_) : Duration());
  };
  calls_.add(step.group, catch_up_with(routing_.groups, step.group, calls_.guard(go_on)));
}

// Without locks meanwhile, since they may be in the way of eviction.
void WriteDriver::perform(const write_step::RaiseBudget& step) {
  restart();
  KnownBudget& budget = work_->known().budget;
  const Duration pause = budget.surveyed ? Routing::backoff(budget.raises / 4) : Duration();
  budget.raise_to(step.need);
  if (!step.need.survey) return;
  enter(Phase::probing);
  uint64_t bytes = 0;
  for (const auto& [group, use] : budget.reserve) bytes += static_cast<uint64_t>(use.bytes);
  routing_.surveyor.survey(plan_.deadline, bytes,
                           calls_.guard([this, pause](const Reply& /*reply*/) { restart(pause); }));
}

// A round that is answered is work, and does not count toward the request timeout. In a long rehearsal
// that also goes for those who wait for its keys.
void WriteDriver::perform(const write_step::AskOwners& step) {
  enter(Phase::asking_owners);
  if (time() - work_->locked_since() > routing_.options.request_timeout / 4)
    routing_.groups.tell_of_work();
  const auto idle_clock = [this] { return time() - routing_.groups.busy_time(); };
  queries_->ask(step.missing, [this, idle_clock, asked_at = idle_clock()] {
    COTERIE_ASSERT(phase_ == Phase::asking_owners);
    if (!queries_->trouble()) plan_.deadline = plan_.deadline + (idle_clock() - asked_at);
    follow(work_->rehearse(*queries_));
  });
  obstacle_ = queries_->waits_for();
}

void WriteDriver::perform(write_step::Yield /*step*/) {
  routing_.groups.tell_of_work();
  enter(Phase::computing, time() + script_pause);
  plan_.deadline = std::max(plan_.deadline, time() + routing_.options.request_timeout);
  listener_.changed();
}

// Also one that has only read: the decision proves that none of its locks was released meanwhile.
void WriteDriver::perform(write_step::Commit step) {
  if (time() < step.not_before) {
    enter(Phase::early, step.not_before);
    return listener_.changed();
  }
  if (auto refusal = work_->refusal()) return follow(*std::move(refusal));
  auto parts = work_->take_parts();
  if (parts.empty() && COTERIE_MUTANT("shard-reads-skip-the-decision"))
    return perform(Outcome{work_->result().replies});
  enter(Phase::committing);
  attempt_->tell_time(work_->result().told_us);
  // A client must hear that its cached keys have changed before it can read them again.
  if (routing_.tracking() == nullptr) attempt_->answer_early();
  if (routing_.tracking() != nullptr && !plan_.tickets.empty())
    attempt_->commit_for(plan_.tickets.back());
  attempt_->commit(std::move(parts),
                   [this](Attempt::Fate fate, const Reply& error) { on_fate(fate, error); });
}

void WriteDriver::on_fate(Attempt::Fate fate, const Reply& error) {
  COTERIE_ASSERT(phase_ == Phase::committing);
  if (fate == Attempt::Fate::unknown) {
    COTERIE_COVERAGE_MARK("transaction: the outcome of a commit is unknown");
    return perform(Outcome::failed(Failure::unknown, error));
  }
  if (fate == Attempt::Fate::aborted) {
    if (error.empty()) {
      COTERIE_COVERAGE_MARK("transaction: a commit comes after a resolver's abort");
      return perform(write_step::Retry{write_step::Retry::Cause::suspicion});
    }
    return perform(
        Outcome::failed(attempt_->failure(), not_executed_because_of(attempt_->failure(), error)));
  }
  if (work_->must_collect_more()) {
    end_attempt();
    return restart(Routing::backoff(++tries_));
  }
  if (plan_.collects) return perform(Outcome{});
  ++routing_.counters.transactions;
  work_->report();
  auto seen = plan_.blocking ? work_->seen_keys(attempt_->time_ms()) : nullptr;
  perform(Outcome{.replies = std::move(work_->result().replies), .seen = std::move(seen)});
}

}  // namespace coterie::shard
