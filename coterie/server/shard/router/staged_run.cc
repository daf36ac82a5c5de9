// See staged_run.h.
#include "coterie/server/shard/router/staged_run.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/mutant.h"
#include "coterie/server/shard/router/group_reply.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::shard {

namespace {

using VoteOutcome = state::Vote::Outcome;

constexpr unsigned staged_attempts_max = 4;
constexpr int64_t looks_within_patience = 10;

// A wait may have been ended after the group had voted.
bool leaves_doubt(const Reply& reply) {
  const Failure failure = failure_of(reply);
  return failure != Failure::unreachable && failure != Failure::disks_full &&
         failure != Failure::rejected && !COTERIE_MUTANT("shard-unknown-commit-told-as-failed");
}

}  // namespace

StagedRun::StagedRun(Routing& routing, Plan plan, StagePlan stages,
                     std::function<void(Outcome)> done, std::function<void()> changed)
    : routing_(routing),
      plan_(std::move(plan)),
      stages_(std::move(stages)),
      done_(std::move(done)),
      changed_(std::move(changed)) {}

StagedRun::~StagedRun() {
  *alive_ = false;
  if (id_) routing_.coordinator.end(*id_);
}

void StagedRun::turn(Instant now) {
  if (now < look_at_) return;
  const Duration patience = routing_.options.patience;
  look_at_ = now + patience / looks_within_patience;
  if (!id_) return begin_attempt(now);
  const Groups& groups = routing_.groups;
  const auto lost = std::ranges::find_if(silent_, [&](GroupId one) { return !groups.leader(one); });
  obstacle_ = lost != silent_.end() ? *lost : silent_.front();
  const Duration excused =
      groups.busy_time() - busy_before_ + groups.slow_sync() * syncs_of_a_request;
  if (lost != silent_.end() || now >= began_ + patience + excused) withdraw();
}

std::vector<GroupId> StagedRun::participants() {
  std::vector<GroupId> all;
  all.reserve(stages_.shares().size());
  for (const StagePlan::Share& share : stages_.shares()) all.push_back(share.group);
  return all;
}

void StagedRun::begin_attempt(Instant now) {
  Coordinator& coordinator = routing_.coordinator;
  ++attempts_;
  began_ = now;
  busy_before_ = routing_.groups.busy_time();
  silent_ = participants();
  terms_.clear();
  terms_.reserve(silent_.size());
  open_calls_ = silent_.size();
  doubt_ = {};
  withdrawing_ = publishes_ = false;
  state::Stage stage{.id = id_.emplace(coordinator.begin()),
                     .rank = coordinator.next_rank(),
                     .patience_ms = static_cast<uint32_t>(routing_.options.patience.ns / 1'000'000),
                     .catalog = coordinator.catalog(),
                     .indivisible = stages_.is_indivisible()};
  stage.participants.reserve(silent_.size());
  for (const GroupId group : silent_)
    stage.participants.push_back({group, coordinator.epoch_of(group)});
  for (size_t i = 0; i < silent_.size(); ++i) send_stage(i, stage);
}

void StagedRun::send_stage(size_t index, state::Stage& stage) {
  StagePlan::Share& share = stages_.shares()[index];
  stage.may_publish = index == 0;
  stage.guards =
      share.guards.empty() ? Payload() : Payload::copy_of(state::encode_guards(share.guards));
  const Payload operation = state::encode(state::StagingOperation(stage));
  const std::string_view args[] = {operation.view(), share.commands};
  routing_.coordinator.settlements().send(share.group);
  const CallId call = routing_.groups.write(
      share.group, *state::command_by_number(state::number::staging), args,
      [this, alive = alive_, group = share.group, index,
       coordinator = &routing_.coordinator](const Reply& reply) {
        if (*alive) return on_vote(index, reply);
        // A resolver may have raised the epochs of many groups, and each would cost an attempt.
        if (const auto late = state::decode_vote(reply))
          coordinator->learn_epoch(group, late->epoch);
      },
      share.tickets);
  // The commands count only if they are committed.
  share.traces.assign(share.tickets.size(), {});
  routing_.groups.divert_traces(call, [alive = alive_, &share](size_t position, CallTrace&& trace) {
    if (*alive && position < share.traces.size()) share.traces[position] = std::move(trace);
  });
}

void StagedRun::on_vote(size_t index, const Reply& reply) {
  StagePlan::Share& share = stages_.shares()[index];
  std::optional<state::Vote> vote = state::decode_vote(reply);
  if (vote && vote->outcome != VoteOutcome::staged) return on_refusal(share.group, *vote);
  if (!vote || vote->replies.size() != share.tickets.size()) {
    obstacle_ = share.group;
    if (!leaves_doubt(reply)) return hand_back(true);
    doubt_ = reply;
    // The vote has timed out, and no withdrawal has succeeded meanwhile.
    const Duration waited = routing_.groups.now().monotonic - began_;
    if (withdrawing_ && waited > routing_.options.request_timeout / 2) return end_in_doubt();
    withdraw();
    return on_answered();
  }
  share.replies = std::move(vote->replies);
  terms_.push_back(vote->terms);
  std::erase(silent_, share.group);
  publishes_ |= vote->publishes;
  is_urgent_ |= vote->is_urgent;
  on_answered();
}

void StagedRun::on_refusal(GroupId group, const state::Vote& vote) {
  obstacle_ = group;
  routing_.coordinator.learn_epoch(group, vote.epoch);
  routing_.coordinator.learn_rank(vote.rank);
  if (vote.outcome == VoteOutcome::guard_failed) {
    abort();
    ReplyBuilder aborted;
    aborted.null_array();
    return end({{aborted.take()}});
  }
  if (vote.outcome == VoteOutcome::needs_one_clock) {
    abort();
    return end({.replies = {}, .needs_rehearsal = true, .needs_one_clock = true});
  }
  if (vote.outcome == VoteOutcome::needs_separating) return hand_back(true);
  if (vote.outcome == VoteOutcome::needs_rehearsal || withdrawing_) return hand_back(false);
  // The next Stage follows it in the group's log.
  if (vote.outcome == VoteOutcome::behind)
    routing_.coordinator.send_catalog(group, [](const Reply& /*reply*/) {});
  retry();
}

void StagedRun::withdraw() {
  look_at_ = Instant::never();  // each withdrawal ends with a timeout of its own
  if (std::exchange(withdrawing_, true)) return;
  for (const GroupId group : participants()) {
    ++open_calls_;
    send_staging(routing_.groups, group, state::Withdraw{*id_},
                 [this, alive = alive_](const Reply& reply) {
                   if (*alive) on_withdrawal(reply);
                 });
  }
}

// A vote that is absent proves nothing: resolvers may have committed and forgotten the transaction.
void StagedRun::on_withdrawal(const Reply& reply) {
  const std::optional<state::Vote> vote = state::decode_vote(reply);
  if (vote &&
      (vote->outcome == VoteOutcome::withdrawn || COTERIE_MUTANT("shard-any-withdrawal-succeeds")))
    return hand_back(false);
  if (!vote && leaves_doubt(reply)) doubt_ = reply;
  // A Stage that waits for a lock has no timeout, so that of the withdrawal stands in for it.
  if (!silent_.empty() && is_timeout(failure_of(reply)) &&
      routing_.groups.now().monotonic - began_ > routing_.options.request_timeout / 2)
    return end_in_doubt();
  on_answered();
}

void StagedRun::on_answered() {
  if (--open_calls_ > 0) return;
  if (!doubt_.empty()) return end_in_doubt();
  const state::Verdict verdict = state::verdict_of(*id_, terms_);
  verdict.commits ? commit(verdict) : hand_back(false);
}

void StagedRun::end_in_doubt() {
  if (failure_of(doubt_) != Failure::unknown) doubt_ = outcome_unknown(obstacle_);
  end_attempt();
  end({std::vector<Reply>(stages_.requests(), doubt_)});
}

void StagedRun::commit(const state::Verdict& verdict) {
  end_attempt();
  ++routing_.counters.transactions;
  if (routing_.options.clients != nullptr) stages_.report(*routing_.options.clients);
  Settlements& settlements = routing_.coordinator.settlements();
  if (!publishes_) {
    settlements.settle(verdict, participants(), is_urgent_);
    return end({stages_.replies()});
  }
  // No lock keeps a later message from overtaking these.
  settlements.settle(verdict, participants(), true, [this, alive = alive_] {
    if (*alive) end({stages_.replies()});
  });
}

void StagedRun::end_attempt() {
  *std::exchange(alive_, std::make_shared<bool>(true)) = false;
  routing_.coordinator.end(*std::exchange(id_, std::nullopt));
  look_at_ = Instant::never();
}

// REQUIRES: the attempt can never be committed
void StagedRun::abort() {
  routing_.coordinator.settlements().settle({*id_}, participants(), true);
  end_attempt();
}

void StagedRun::retry() {
  const auto is_led = [&](GroupId group) { return bool{routing_.groups.leader(group)}; };
  if (attempts_ == staged_attempts_max || !std::ranges::all_of(participants(), is_led))
    return hand_back(false);
  abort();
  ++routing_.counters.restarts;
  is_urgent_ = true;
  look_at_ = {0};
  changed_();
}

void StagedRun::hand_back(bool one_by_one) {
  abort();
  ++routing_.counters.restarts;
  const bool separates = one_by_one && plan_.requests.size() > 1;
  end({.replies = {}, .too_much = separates, .needs_rehearsal = !separates});
}

void StagedRun::end(Outcome outcome) { std::exchange(done_, nullptr)(std::move(outcome)); }

}  // namespace coterie::shard
