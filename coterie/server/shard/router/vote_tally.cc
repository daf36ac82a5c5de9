// See vote_tally.h.
#include "coterie/server/shard/router/vote_tally.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/shard/rehearsal/reply_parts.h"

namespace coterie::shard {

VoteTally::VoteTally(const state::TransactionId& id, StagePlan& stages, bool separable)
    : id_(id), stages_(stages), separable_(separable), silent_(stages.participants()) {
  COTERIE_ASSERT(!silent_.empty());
  terms_.reserve(silent_.size());
}

WriteStep VoteTally::take_vote(size_t share, GroupReply<state::Vote> reply, bool is_late) {
  COTERIE_ASSERT(missing_ > 0);
  --missing_;
  StagePlan::Share& own = stages_.shares()[share];
  std::optional<state::Vote>& vote = reply.answer;
  if (vote && vote->outcome != state::Vote::Outcome::staged)
    return after_refusal(own.group, vote->outcome);
  if (!vote || vote->replies.size() != own.tickets.size()) {
    suspect_ = own.group;
    if (!note_doubt(reply)) return {write_step::Abort{separated()}, own.group};
    if (!withdraws_) return {write_step::Withdraw{}, own.group};
    // The vote has timed out, and no withdrawal has succeeded meanwhile.
    if (is_late) return {in_doubt(), own.group};
    return {conclusion().action, own.group};
  }
  own.replies = std::move(vote->replies);
  terms_.push_back(vote->terms);
  std::erase(silent_, own.group);
  publishes_ |= vote->publishes;
  is_urgent_ |= vote->is_urgent;
  return conclusion();
}

WriteStep VoteTally::after_refusal(GroupId group, state::Vote::Outcome outcome) const {
  using enum state::Vote::Outcome;
  using write_step::Abort;
  if (outcome == guard_failed) return {Abort{Run::Outcome{{null_array()}}}, group};
  if (outcome == needs_one_clock)
    return {Abort{{.replies = {}, .needs_rehearsal = true, .needs_one_clock = true}}, group};
  if (outcome == needs_separating) return {Abort{separated()}, group};
  if (outcome == needs_rehearsal || withdraws_) return {Abort{Run::Outcome::with_locks()}, group};
  return {write_step::StageAgain{}, group};
}

WriteStep VoteTally::take_wait(GroupId group) {
  COTERIE_ASSERT(missing_ > 0);
  waiting_.push_back(group);
  return conclusion();
}

std::vector<GroupId> VoteTally::begin_withdrawal() {
  COTERIE_ASSERT(!withdraws_);
  withdraws_ = true;
  std::vector<GroupId> groups = stages_.participants();
  if (delegate_) COTERIE_COVERAGE_MARK("transaction: a withdrawal follows a delegated verdict");
  if (delegate_ && !COTERIE_MUTANT("distance-delegated-votes-withdrawn")) groups = {delegate_};
  missing_ += groups.size();
  return groups;
}

// A vote that is absent proves nothing: resolvers may have committed and forgotten the transaction.
WriteStep VoteTally::take_withdrawal(const GroupReply<state::Vote>& reply, bool is_late) {
  COTERIE_ASSERT(withdraws_ && missing_ > 0);
  --missing_;
  if (reply.answer && (reply.answer->outcome == state::Vote::Outcome::withdrawn ||
                       COTERIE_MUTANT("shard-any-withdrawal-succeeds")))
    return {write_step::Abort{Run::Outcome::with_locks()}};
  if (!reply.answer) note_doubt(reply);
  // A Stage that waits for a lock has no timeout, so that of the withdrawal stands in for it.
  if (!silent_.empty() && is_timeout(reply.failure) && is_late) return {in_doubt()};
  return conclusion();
}

// False: the call has had no effect. A wait, however, may have been ended after the group had voted.
bool VoteTally::note_doubt(const GroupReply<state::Vote>& reply) {
  if (reply.failure == Failure::unreachable || reply.failure == Failure::disks_full ||
      reply.failure == Failure::rejected || COTERIE_MUTANT("shard-unknown-commit-told-as-failed"))
    return false;
  has_doubt_ = true;
  unknown_ = reply.failure == Failure::unknown ? static_cast<const Reply&>(reply.bytes) : Reply();
  return true;
}

WriteStep VoteTally::conclusion() {
  const bool is_last =
      silent_.size() == 1 || (!silent_.empty() && COTERIE_MUTANT("shard-delegates-too-early"));
  if (is_last && !withdraws_ && !delegate_ && std::ranges::count(waiting_, silent_[0]) > 0) {
    delegate_ = silent_[0];
    return {write_step::Delegate{delegate_, state::verdict_of(id_, terms_).terms}};
  }
  if (missing_ > 0) return {write_step::Wait{}};
  if (has_doubt_) return {in_doubt()};
  COTERIE_ASSERT(silent_.empty() && terms_.size() == stages_.shares().size());
  const state::Verdict verdict = state::verdict_of(id_, terms_);
  if (!verdict.commits) return {write_step::Abort{Run::Outcome::with_locks()}};
  return {write_step::Settle{verdict}};
}

Run::Outcome VoteTally::in_doubt() const {
  const Response reply =
      unknown_.empty() ? outcome_unknown(suspect_) : Response(Failure::unknown, unknown_);
  return {.replies = std::vector<Reply>(stages_.requests(), reply), .failure = Failure::unknown};
}

Run::Outcome VoteTally::separated() const {
  return separable_ ? Run::Outcome::one_by_one() : Run::Outcome::with_locks();
}

}  // namespace coterie::shard
