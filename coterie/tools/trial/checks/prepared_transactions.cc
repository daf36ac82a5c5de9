// See prepared_transactions.h.
#include "coterie/tools/trial/checks/prepared_transactions.h"

#include <algorithm>

#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::trial {

namespace {

int64_t latest_time_ms(const std::vector<state::Terms>& votes) {
  return std::ranges::max(votes, {}, &state::Terms::time_ms).time_ms;
}

}  // namespace

const PreparedTransactions::Followed* PreparedTransactions::voted(const state::Prepare& stage,
                                                                  const state::Vote& vote,
                                                                  const Commands& commands,
                                                                  const state::StateData& group,
                                                                  const state::StateData& control) {
  Followed& followed = all_[stage.id];
  if (vote.outcome == state::Vote::Outcome::guard_failed) {
    followed.whole = std::make_shared<LoggedTransaction>();
    followed.whole->guards_hold = false;
    followed.whole->time_ms = group.now_ms;
    followed.replies.clear();
    followed.is_withdrawn = true;
    return &followed;
  }
  if (followed.is_withdrawn) return nullptr;
  followed.votes.push_back(vote.terms);
  if (stage.indivisible) {
    if (followed.whole == nullptr) followed.whole = std::make_shared<LoggedTransaction>();
    followed.whole->add({.id = stage.id, .keys = commands.keys},
                        {.time_ms = vote.terms.time_ms, .revision = vote.terms.revision}, group,
                        control);
  }
  for (size_t i = 0; i < commands.names.size(); ++i)
    followed.replies.emplace_back(commands.names[i], vote.replies.at(i).text());
  if (followed.votes.size() < stage.participants.size()) return nullptr;
  const int64_t time_ms = latest_time_ms(followed.votes);
  if (followed.whole != nullptr) followed.whole->time_ms = time_ms;
  followed.is_committed = std::ranges::all_of(
      followed.votes, [&](const state::Terms& terms) { return time_ms < terms.before_ms; });
  return followed.is_committed ? &followed : nullptr;
}

const PreparedTransactions::Followed& PreparedTransactions::withdrawn(
    const state::TransactionId& id) {
  Followed& followed = all_[id];
  followed.is_withdrawn = true;
  followed.is_committed = false;
  if (followed.whole != nullptr && followed.whole->guards_hold) followed.whole->is_void = true;
  return followed;
}

std::optional<std::string> PreparedTransactions::judge(const state::CommitDecision& decision) {
  Followed& followed = all_[decision.id];
  if (decision.commits && !followed.is_committed)
    return "a staged transaction is applied although its votes do not commit it";
  if (!decision.commits && followed.is_committed)
    return "a staged transaction is dropped although its votes have committed it";
  if (decision.commits && decision.terms.time_ms != latest_time_ms(followed.votes))
    return "a staged transaction is applied at another time than that of its latest vote";
  followed.is_withdrawn |= !decision.commits;
  followed.whole.reset();
  followed.replies = {};
  return {};
}

}  // namespace coterie::trial
