// The coordinator's side of a parallel commit (state/sharding/parallel_commit.h). It sends each group its share of
// the requests, and the transaction is committed as soon as all groups have voted. If a group refuses,
// nothing has happened, and a new attempt begins. After a few refusals the requests go back to their
// connection's queue for a two-phase commit, because locks starve nobody.
//
// A group that stays silent may have voted, so the attempt cannot simply be given up. The other votes are
// withdrawn instead, which frees their keys and proves that the transaction will never be committed.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "coterie/server/shard/router/open_calls.h"
#include "coterie/server/shard/router/prepare_plan.h"
#include "coterie/server/shard/router/run.h"

namespace coterie::shard {

class ParallelCommit final : public Run {
 public:
  // REQUIRES: `prepares` was made of the first requests of `plan`, and of one at least
  ParallelCommit(Routing& routing, const Plan& plan, Listener listener, PreparePlan prepares);
  ~ParallelCommit() override { end_attempt(); }  // the resolvers finish an attempt that is open

  void turn(Instant now) override;
  Instant next_deadline() const override { return due_at_; }
  GroupId obstacle() const override { return obstacle_; }
  bool is_committing() const override { return votes_.has_value(); }

 private:
  // What is known of the present attempt.
  struct Votes {
    state::TransactionId id;
    Instant asked_at;
    Duration busy_before;             // Groups::busy_time() then
    std::vector<GroupId> silent;      // the groups that have not voted
    size_t missing = silent.size();   // replies, also those to withdrawals
    std::vector<state::Terms> terms;  // of the groups that have voted
    GroupId suspect;                  // is named if the outcome stays unknown
    // Set once a reply has left doubt. It is that reply, or empty if a client cannot be given it.
    std::optional<Reply> doubt;
    bool are_withdrawn = false, publish = false, are_urgent = false;
  };

  void begin_attempt(Instant now);
  void send_share(size_t index, state::Prepare& operation);
  void watch_votes(Instant now);
  void withdraw();
  bool note_doubt(const GroupReply<state::Vote>& reply);
  bool is_late() const;
  Outcome in_doubt() const;
  Outcome separated() const;
  void send_abort();
  void end_attempt();

  // Each of these may call the listener, which may destroy this object.
  void on_vote(size_t index, GroupReply<state::Vote> reply);
  void on_refusal(GroupId group, const state::Vote& vote);
  void on_withdrawal(const GroupReply<state::Vote>& reply);
  void decide_if_all_have_answered();
  void commit(const state::CommitDecision& decision);
  void abort(Outcome outcome);
  void end(Outcome outcome);

  Routing& routing_;
  Listener listener_;
  PreparePlan prepares_;
  const GroupId hot_group_;  // these two as in the plan
  const uint64_t script_flushes_;
  const bool is_separable_;  // the plan has several requests
  Instant due_at_{0};
  GroupId obstacle_;
  unsigned attempts_ = 0;
  std::optional<Votes> votes_;  // none: between attempts, or after the decision
  OpenCalls calls_{routing_};
};

}  // namespace coterie::shard
