// Counts the votes on one attempt to commit staged parts (state/sharding/staging.h). If a group refuses,
// nothing has happened.
//
// A group that stays silent may have voted, so the attempt cannot simply be given up. The other votes are
// withdrawn instead, which frees their keys and proves that the transaction will never be committed.
//
// If the last missing vote waits for a lock, the verdict is delegated to its group. That group may then
// commit at any time, so only its own vote can still be withdrawn.
#pragma once

#include <cstddef>
#include <vector>

#include "coterie/server/shard/router/stage_plan.h"
#include "coterie/server/shard/router/write_steps.h"

namespace coterie::shard {

class VoteTally {
 public:
  // `stages` outlives it, and gets the replies. `separable`: the lane has given several requests.
  VoteTally(const state::TransactionId& id, StagePlan& stages, bool separable);

  // `is_late`: the attempt has lasted so long that an error is probably the timeout of its call.
  WriteStep take_vote(size_t share, GroupReply<state::Vote> reply, bool is_late);
  WriteStep take_wait(GroupId group);       // its Stage waits for a lock
  std::vector<GroupId> begin_withdrawal();  // returns the groups to withdraw from
  WriteStep take_withdrawal(const GroupReply<state::Vote>& reply, bool is_late);
  void suspect(GroupId group) { suspect_ = group; }  // is named if the outcome stays unknown

  const state::TransactionId& id() const { return id_; }
  const std::vector<GroupId>& silent() const { return silent_; }
  bool publishes() const { return publishes_; }
  bool is_urgent() const { return is_urgent_; }

 private:
  WriteStep after_refusal(GroupId group, state::Vote::Outcome outcome) const;
  bool note_doubt(const GroupReply<state::Vote>& reply);
  WriteStep conclusion();
  Run::Outcome in_doubt() const;
  Run::Outcome separated() const;

  const state::TransactionId id_;
  StagePlan& stages_;
  const bool separable_;
  std::vector<state::Terms> terms_;  // of the groups that have staged
  std::vector<GroupId> silent_;      // the others
  size_t missing_ = silent_.size();  // replies
  std::vector<GroupId> waiting_;
  GroupId suspect_, delegate_;
  Reply unknown_;  // the last reply that left doubt, if a client can be given it
  bool has_doubt_ = false, withdraws_ = false, publishes_ = false, is_urgent_ = false;
};

}  // namespace coterie::shard
