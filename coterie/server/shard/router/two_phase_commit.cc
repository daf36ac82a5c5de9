// See two_phase_commit.h.
#include "coterie/server/shard/router/two_phase_commit.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/base/random.h"

namespace coterie::shard {

namespace {
constexpr Duration script_pause = milliseconds(1);  // between the slices of a long script
}  // namespace

TwoPhaseCommit::TwoPhaseCommit(Routing& routing, Plan plan, Listener listener)
    : routing_(routing),
      plan_(std::move(plan)),
      listener_(std::move(listener)),
      busy_before_(routing.groups.busy_time()) {}

bool TwoPhaseCommit::may_enter(Phase next) const {
  using enum Phase;
  const auto from = [this](auto... phases) { return ((phase_ == phases) || ...); };
  const bool speculates = from(locking, asking_owners, computing);
  const bool holds_nothing = attempt_ == nullptr && calls_.empty();
  switch (next) {
    case pausing:
    case ended:
      return holds_nothing && !from(ended);
    case probing:
      return holds_nothing && from(pausing);
    case locking:
      return speculates || from(pausing);
    case asking_owners:
    case computing:
    case early:
      return speculates;
    case committing:
      return speculates || from(early);
  }
  return false;
}

void TwoPhaseCommit::enter(Phase next, Instant due) {
  COTERIE_ASSERT(may_enter(next));
  phase_ = next;
  due_at_ = due;
}

// Locks that wait are taken one group after the other, and each takes a commit.
Instant TwoPhaseCommit::gives_up_at() const {
  if (is_committing() || phase_ == Phase::ended) return Instant::never();
  return plan_.deadline + (routing_.groups.busy_time() - busy_before_) +
         routing_.groups.slow_sync() * (syncs_of_a_request + syncs_of_a_commit * groups_to_lock_);
}

Instant TwoPhaseCommit::next_deadline() const { return std::min(due_at_, gives_up_at()); }

void TwoPhaseCommit::turn(Instant now) {
  const Instant timeout = gives_up_at();
  if (now < std::min(due_at_, timeout)) return;
  if (phase_ == Phase::computing) return follow(work_.speculate(*queries_));
  if (attempt_ != nullptr && attempt_->waits_for()) obstacle_ = attempt_->waits_for();
  if (now >= timeout) return perform(timed_out(routing_, obstacle_));
  if (phase_ == Phase::locking) return watch_locks(now);
  if (phase_ == Phase::early) return perform(write_step::Commit{});
  begin_attempt();
}

void TwoPhaseCommit::begin_attempt() {
  COTERIE_ASSERT(phase_ == Phase::pausing);
  if (work_.locks().has_too_many_keys()) return perform(too_many_keys(routing_));
  if (routing_.coordinator.catalog() == 0)
    return perform(write_step::AwaitGroup{state::control_group});
  lock(work_.begin_attempt());
}

void TwoPhaseCommit::end_attempt() {
  calls_.abandon();
  work_.end_attempt();
  queries_.reset();
  attempt_.reset();
}

void TwoPhaseCommit::restart(Duration pause) {
  if (attempt_ != nullptr) ++routing_.counters.restarts;
  end_attempt();
  enter(Phase::pausing, time() + pause);
  listener_.changed();
}

void TwoPhaseCommit::follow(WriteStep step) {
  if (step.obstacle) obstacle_ = step.obstacle;
  std::visit([this](auto& one) { this->perform(std::move(one)); }, step.action);
}

void TwoPhaseCommit::perform(Outcome outcome) {
  end_attempt();
  enter(Phase::ended);
  std::exchange(listener_.done, nullptr)(std::move(outcome));
}

void TwoPhaseCommit::lock(LockPlan::Locks locks) {
  const bool first = attempt_ == nullptr;
  COTERIE_ASSERT(first == (work_.locks().fanout() == 1));
  // No lock is taken or kept for the sake of a group that is known to be down.
  for (const auto& [group, one] : locks) {
    if (routing_.groups.leader(group)) continue;
    if (plan_.requests.size() <= 1) return perform(write_step::AwaitGroup{group});
    return perform(
        Outcome::one_by_one(Failure::unreachable, not_executed(routing_.trouble_with(group))));
  }
  if (first) {
    const GroupId home = work_.locks().home_for(locks);
    const Duration patience = routing_.options.patience * (int64_t{1} << std::min(suspicions_, 4u));
    attempt_ = std::make_unique<Attempt>(routing_.coordinator, home, patience);
    groups_to_lock_ = std::ssize(locks);
    Knowledge& known = work_.known();
    known.publisher = home;
    known.seed = mix_seed(attempt_->id().run, attempt_->id().number);
    queries_.emplace(routing_, *attempt_, known, plan_.requests.size() > 1);
  }
  enter(Phase::locking, time() + routing_.options.patience);
  busy_before_locks_ = routing_.groups.busy_time();
  if (!first) listener_.changed();
  attempt_->lock(std::move(locks), work_.locks().waiting(),
                 [this](const Attempt::LockResult& result) {
                   COTERIE_ASSERT(phase_ == Phase::locking);
                   follow(work_.take_locks(result, *attempt_, *queries_));
                 });
}

void TwoPhaseCommit::watch_locks(Instant now) {
  const Duration busy = routing_.groups.busy_time();
  const bool may_take_long = std::exchange(busy_before_locks_, busy) != busy ||
                             work_.locks().has_to_queue() || routing_.groups.slow_sync().ns > 0;
  // Locks must not be held while a group is without a majority.
  const bool is_led = bool{routing_.groups.leader(obstacle_)};
  // It may have waited by timestamp priority for a long transaction. In order, it holds fewer locks meanwhile.
  if (!may_take_long && is_led && work_.locks().waiting() == Waiting::by_timestamp)
    work_.locks().queue_from_now_on();
  if (!may_take_long || !is_led) {
    COTERIE_COVERAGE_MARK("locks: an attempt that waits for a group is aborted");
    return perform(write_step::AwaitGroup{obstacle_});
  }
  due_at_ = now + routing_.options.patience;
}

void TwoPhaseCommit::perform(const write_step::LockMore& step) {
  lock(work_.locks().further_locks(step.keys));
}

void TwoPhaseCommit::perform(write_step::Retry step) {
  using enum write_step::Retry::Cause;
  if (step.cause == moved_slots) {
    COTERIE_COVERAGE_MARK("move: a transaction begins again because its slots have left");
    routing_.catch_up([](const Reply& /*reply*/) {});
    return restart(Routing::backoff(++pauses_));
  }
  if (step.cause == suspicion) ++suspicions_;
  restart(step.cause == eviction ? Routing::backoff(1) : Duration());
}

void TwoPhaseCommit::perform(write_step::AwaitGroup step) {
  restart();
  obstacle_ = step.group;
  if (routing_.groups.map()->find(step.group) == nullptr) return;
  enter(Phase::probing);
  // A node that was removed is refused at once, and must not flood the other groups with attempts.
  const auto go_on = [this, step, soon = time() + milliseconds(1)](const Response& reply) {
    calls_.answered(step.group);
    restart(is_error(reply) && time() < soon ? Routing::backoff(++pauses_) : Duration());
  };
  calls_.add(step.group, catch_up_with(routing_.groups, step.group, calls_.guard(go_on)));
}

// Without locks meanwhile, since they may be in the way of eviction.
void TwoPhaseCommit::perform(const write_step::RaiseBudget& step) {
  restart();
  KnownBudget& budget = work_.known().budget;
  const Duration pause = budget.usage_polled ? Routing::backoff(budget.raises / 4) : Duration();
  budget.raise_to(step.need);
  if (!step.need.usage_poll) return;
  enter(Phase::probing);
  uint64_t bytes = 0;
  for (const auto& [group, use] : budget.reserve) bytes += static_cast<uint64_t>(use.bytes);
  routing_.usage_poller.usage_poll(
      plan_.deadline, bytes,
      calls_.guard([this, pause](const Reply& /*reply*/) { restart(pause); }));
}

// A fan-out that is answered is work, and does not count toward the request timeout. In a long speculation
// that also goes for those who wait for its keys.
void TwoPhaseCommit::perform(const write_step::AskOwners& step) {
  enter(Phase::asking_owners);
  if (time() - work_.locked_since() > routing_.options.request_timeout / 4)
    routing_.groups.tell_of_work();
  const auto idle_clock = [this] { return time() - routing_.groups.busy_time(); };
  queries_->ask(step.missing, [this, idle_clock, asked_at = idle_clock()] {
    COTERIE_ASSERT(phase_ == Phase::asking_owners);
    if (!queries_->trouble()) plan_.deadline = plan_.deadline + (idle_clock() - asked_at);
    follow(work_.speculate(*queries_));
  });
  obstacle_ = queries_->waits_for();
}

void TwoPhaseCommit::perform(write_step::Yield /*step*/) {
  routing_.groups.tell_of_work();
  enter(Phase::computing, time() + script_pause);
  plan_.deadline = std::max(plan_.deadline, time() + routing_.options.request_timeout);
  listener_.changed();
}

// Also one that has only read: the decision proves that none of its locks was released meanwhile.
void TwoPhaseCommit::perform(write_step::Commit step) {
  if (time() < step.not_before) {
    enter(Phase::early, step.not_before);
    return listener_.changed();
  }
  if (auto refusal = work_.refusal()) return follow(*std::move(refusal));
  auto parts = work_.take_parts();
  if (parts.empty() && COTERIE_MUTANT("shard-reads-skip-the-decision"))
    return perform(Outcome{work_.result().replies});
  enter(Phase::committing);
  attempt_->tell_time(work_.result().told_us);
  // A client that tracks keys must hear that they have changed before it can read them from its cache.
  if (routing_.is_tracked(plan_.tickets)) {
    attempt_->commit_for(plan_.tickets.back());
  } else {
    attempt_->answer_early();
  }
  attempt_->commit(std::move(parts),
                   [this](Attempt::Fate fate, const Reply& error) { on_fate(fate, error); });
}

void TwoPhaseCommit::on_fate(Attempt::Fate fate, const Reply& error) {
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
  if (work_.must_collect_more()) {
    end_attempt();
    return restart(Routing::backoff(++pauses_));
  }
  if (plan_.collects) return perform(Outcome{});
  ++routing_.counters.transactions;
  work_.report();
  auto seen = plan_.blocking ? work_.seen_keys(attempt_->time_ms()) : nullptr;
  perform(Outcome{.replies = std::move(work_.result().replies), .seen = std::move(seen)});
}

}  // namespace coterie::shard
