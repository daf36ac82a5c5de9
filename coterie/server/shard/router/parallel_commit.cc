// See parallel_commit.h.
#include "coterie/server/shard/router/parallel_commit.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/shard/speculation/reply_parts.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::shard {

namespace {
constexpr unsigned parallel_attempts_max = 4;
constexpr int64_t looks_within_patience = 10;
}  // namespace

ParallelCommit::ParallelCommit(Routing& routing, const Plan& plan, Listener listener,
                               PreparePlan prepares)
    : routing_(routing),
      listener_(std::move(listener)),
      prepares_(std::move(prepares)),
      hot_group_(plan.hot_group ? plan.hot_group : prepares_.shares()[0].group),
      script_flushes_(plan.script_flushes),
      is_separable_(plan.requests.size() > 1) {}

void ParallelCommit::turn(Instant now) {
  if (now < due_at_) return;
  if (votes_) return watch_votes(now);
  if (script_flushes_ < routing_.script_flushes())
    return end(Outcome::with_locks());  // the connection's queue prepares the scripts again
  begin_attempt(now);
}

void ParallelCommit::begin_attempt(Instant now) {
  Coordinator& coordinator = routing_.coordinator;
  due_at_ = now + routing_.options.patience / looks_within_patience;
  ++attempts_;
  votes_ = Votes{.id = coordinator.begin(),
                 .asked_at = now,
                 .busy_before = routing_.groups.busy_time(),
                 .silent = prepares_.participants(),
                 .terms = {},
                 .suspect = {},
                 .doubt = {}};
  votes_->terms.reserve(prepares_.shares().size());
  state::Prepare operation{.id = votes_->id,
                           .timestamp = coordinator.next_timestamp(hot_group_),
                           .patience_ms = static_cast<uint32_t>(routing_.options.patience.ms()),
                           .catalog = coordinator.catalog(),
                           .indivisible = prepares_.is_indivisible()};
  operation.participants.reserve(prepares_.shares().size());
  for (const PreparePlan::Share& share : prepares_.shares())
    operation.participants.push_back({share.group, coordinator.epoch_of(share.group)});
  for (size_t i = 0; i < prepares_.shares().size(); ++i) send_share(i, operation);
}

void ParallelCommit::send_share(size_t index, state::Prepare& operation) {
  PreparePlan::Share& share = prepares_.shares()[index];
  operation.may_publish = index == 0;
  operation.guards =
      share.guards.empty() ? Payload() : Payload::copy_of(state::encode_guards(share.guards));
  const Payload bytes = state::encode(state::ParallelCommitOperation(operation));
  const std::string_view args[] = {bytes.view(), share.commands};
  routing_.coordinator.pending_commits().send(share.group);
  const CallId call = routing_.groups.write(
      share.group, *state::command_by_number(state::number::parallel_commit), args,
      [this, wanted = calls_.token(), group = share.group, index,
       coordinator = &routing_.coordinator](Response reply) {
        GroupReply<state::Vote> vote(std::move(reply));
        if (*wanted) return on_vote(index, std::move(vote));
        // A resolver may have raised the epochs of many groups, and each would cost an attempt.
        if (vote.answer) coordinator->learn_epoch(group, vote.answer->epoch);
      },
      share.tickets);
  // The commands count in the statistics only if they are committed.
  share.traces.assign(share.tickets.size(), {});
  routing_.groups.divert_traces(call, calls_.guard([&share](size_t position, CallTrace&& trace) {
    if (position < share.traces.size()) share.traces[position] = std::move(trace);
  }));
}

void ParallelCommit::on_vote(size_t index, GroupReply<state::Vote> reply) {
  COTERIE_ASSERT(votes_ && votes_->missing > 0);
  --votes_->missing;
  PreparePlan::Share& share = prepares_.shares()[index];
  std::optional<state::Vote>& vote = reply.answer;
  if (vote && vote->outcome != state::Vote::Outcome::prepared)
    return on_refusal(share.group, *vote);
  if (vote && vote->replies.size() == share.tickets.size()) {
    share.replies = std::move(vote->replies);
    votes_->terms.push_back(vote->terms);
    std::erase(votes_->silent, share.group);
    votes_->publish |= vote->publishes;
    votes_->are_urgent |= vote->is_urgent;
    return decide_if_all_have_answered();
  }
  obstacle_ = votes_->suspect = share.group;
  if (!note_doubt(reply)) return abort(separated());
  if (!votes_->are_withdrawn) return withdraw();
  // The vote has timed out, and no withdrawal has succeeded meanwhile.
  if (is_late()) return end(in_doubt());
  decide_if_all_have_answered();
}

void ParallelCommit::on_refusal(GroupId group, const state::Vote& vote) {
  using enum state::Vote::Outcome;
  obstacle_ = group;
  routing_.coordinator.learn_epoch(group, vote.epoch);
  routing_.coordinator.learn_timestamp(vote.timestamp);
  // The next attempt follows the catalog in the group's log.
  if (vote.outcome == behind && !votes_->are_withdrawn)
    routing_.coordinator.send_catalog(group, [](const Reply& /*reply*/) {});
  if (vote.outcome == guard_failed) return abort({{null_array()}});
  if (vote.outcome == needs_one_clock)
    return abort({.replies = {}, .again = Outcome::Again::with_one_clock});
  if (vote.outcome == needs_separating) return abort(separated());
  if (vote.outcome == needs_speculation || votes_->are_withdrawn)
    return abort(Outcome::with_locks());
  const auto is_led = [&](GroupId one) { return bool{routing_.groups.leader(one)}; };
  if (attempts_ == parallel_attempts_max ||
      !std::ranges::all_of(prepares_.participants(), is_led)) {
    COTERIE_COVERAGE_MARK("transaction: staging is given up for locks");
    return abort(Outcome::with_locks());
  }
  send_abort();
  ++routing_.counters.restarts;
  end_attempt();
  due_at_ = {0};
  listener_.changed();
}

void ParallelCommit::watch_votes(Instant now) {
  const Groups& groups = routing_.groups;
  const std::vector<GroupId>& silent = votes_->silent;
  COTERIE_ASSERT(!silent.empty());
  due_at_ = now + routing_.options.patience / looks_within_patience;
  const auto lost = std::ranges::find_if(silent, [&](GroupId one) { return !groups.leader(one); });
  obstacle_ = votes_->suspect = lost != silent.end() ? *lost : silent.front();
  const Duration extension =
      groups.busy_time() - votes_->busy_before + groups.slow_sync() * syncs_of_a_request;
  if (lost != silent.end() || now >= votes_->asked_at + routing_.options.patience + extension) {
    COTERIE_COVERAGE_MARK("transaction: votes are withdrawn because a group is silent");
    withdraw();
  }
}

void ParallelCommit::withdraw() {
  COTERIE_ASSERT(!votes_->are_withdrawn);
  votes_->are_withdrawn = true;
  due_at_ = Instant::never();  // each withdrawal ends with a timeout of its own
  const std::vector<GroupId> groups = prepares_.participants();
  votes_->missing += groups.size();
  const Done take = calls_.guard(
      [this](const Response& reply) { on_withdrawal(GroupReply<state::Vote>(reply)); });
  for (const GroupId group : groups)
    send_parallel_commit(routing_.groups, group, state::Withdraw{votes_->id}, take);
}

// A vote that is absent proves nothing: resolvers may have committed and forgotten the transaction.
void ParallelCommit::on_withdrawal(const GroupReply<state::Vote>& reply) {
  COTERIE_ASSERT(votes_ && votes_->are_withdrawn && votes_->missing > 0);
  --votes_->missing;
  if (reply.answer && (reply.answer->outcome == state::Vote::Outcome::withdrawn ||
                       COTERIE_MUTANT("shard-any-withdrawal-succeeds")))
    return abort(Outcome::with_locks());
  if (!reply.answer) note_doubt(reply);
  // A share that waits for a lock has no timeout, so that of the withdrawal stands in for it.
  if (!votes_->silent.empty() && is_timeout(reply.failure) && is_late()) return end(in_doubt());
  decide_if_all_have_answered();
}

// False: the call has had no effect. A wait, however, may have been ended after the group had voted.
bool ParallelCommit::note_doubt(const GroupReply<state::Vote>& reply) {
  if (reply.failure == Failure::unreachable || reply.failure == Failure::disks_full ||
      reply.failure == Failure::rejected || COTERIE_MUTANT("shard-unknown-commit-told-as-failed"))
    return false;
  votes_->doubt =
      reply.failure == Failure::unknown ? static_cast<const Reply&>(reply.bytes) : Reply();
  return true;
}

// The attempt has lasted so long that an error is probably the timeout of its call.
bool ParallelCommit::is_late() const {
  return routing_.groups.now().monotonic - votes_->asked_at > routing_.options.request_timeout / 2;
}

void ParallelCommit::decide_if_all_have_answered() {
  if (votes_->missing > 0) return;
  if (votes_->doubt) return end(in_doubt());
  COTERIE_ASSERT(votes_->silent.empty() && votes_->terms.size() == prepares_.shares().size());
  const state::CommitDecision decision = state::decision_of(votes_->id, votes_->terms);
  if (!decision.commits) return abort(Outcome::with_locks());
  commit(decision);
}

void ParallelCommit::commit(const state::CommitDecision& decision) {
  const bool publishes = votes_->publish, is_urgent = votes_->are_urgent || attempts_ > 1;
  end_attempt();
  ++routing_.counters.transactions;
  if (routing_.options.clients != nullptr) prepares_.report(*routing_.options.clients);
  PendingCommits& pending_commits = routing_.coordinator.pending_commits();
  const auto answer = [this] { end({prepares_.replies()}); };
  // No lock keeps a later message from overtaking those of this transaction, so its client waits for them.
  if (publishes)
    return pending_commits.finish_prepared(decision, prepares_.participants(), true,
                                           calls_.guard(answer));
  pending_commits.finish_prepared(decision, prepares_.participants(), is_urgent);
  answer();
}

// REQUIRES: the attempt can never be committed
void ParallelCommit::send_abort() {
  routing_.coordinator.pending_commits().finish_prepared({votes_->id}, prepares_.participants(),
                                                         true);
}

void ParallelCommit::abort(Outcome outcome) {
  send_abort();
  if (outcome.replies.empty() && outcome.again != Outcome::Again::with_one_clock)
    ++routing_.counters.restarts;
  end(std::move(outcome));
}

void ParallelCommit::end_attempt() {
  calls_.abandon();
  if (votes_) routing_.coordinator.end(votes_->id);
  votes_.reset();
  due_at_ = Instant::never();
}

void ParallelCommit::end(Outcome outcome) {
  end_attempt();
  std::exchange(listener_.done, nullptr)(std::move(outcome));
}

Run::Outcome ParallelCommit::in_doubt() const {
  const bool has_reply = votes_->doubt && !votes_->doubt->empty();
  const Response reply =
      has_reply ? Response(Failure::unknown, *votes_->doubt) : outcome_unknown(votes_->suspect);
  return {.replies = std::vector<Reply>(prepares_.requests(), reply), .failure = Failure::unknown};
}

Run::Outcome ParallelCommit::separated() const {
  return is_separable_ ? Outcome::one_by_one() : Outcome::with_locks();
}

}  // namespace coterie::shard
