// Carries out every write across groups, and the reads that need locks. It makes attempts until one is
// committed or the time is over, and has the calls, the retries and the deadlines. It passes each reply to
// a part without calls, which says what comes next (write_steps.h):
//
// - Requests that a StagePlan can divide take one commit, and a VoteTally counts the votes. After a few
//   refusals they go back to the lane, because locks starve nobody.
// - Others are locked and rehearsed by LockedWork, and committed in two phases (coordinator.h).
// - Seals need no common decision. A SealTally joins the answers of the groups.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "coterie/server/shard/router/locked_work.h"
#include "coterie/server/shard/router/open_calls.h"
#include "coterie/server/shard/router/seal_tally.h"
#include "coterie/server/shard/router/vote_tally.h"

namespace coterie::shard {

// Destroying it before it has ended aborts the transaction, if that is still possible.
class WriteDriver final : public Run {
 public:
  WriteDriver(Routing& routing, Plan plan, Listener listener);  // with locks
  // REQUIRES: `stages` was made of the first requests of `plan`, and of one at least
  WriteDriver(Routing& routing, Plan plan, Listener listener, StagePlan stages);
  WriteDriver(Routing& routing, Plan plan, Listener listener, std::unique_ptr<SealTally> seals);
  ~WriteDriver() override { end_attempt(); }

  void turn(Instant now) override;
  Instant next_deadline() const override;
  GroupId obstacle() const override { return obstacle_; }
  bool is_committing() const override { return votes_ || phase_ == Phase::committing; }
  bool includes_control_group() const override { return work_ && work_->locks().with_control(); }
  bool join(const Plan& plan) override;

 private:
  enum class Phase : uint8_t {
    pausing,  // before an attempt
    probing,  // likewise, until a group has answered or a survey has ended
    sealing,
    voting,
    withdrawing,
    publishing,  // it is committed, and its messages are on their way
    locking,
    asking_owners,
    computing,
    early,  // the time of the transaction has not come yet
    committing,
    ended,
  };

  bool may_enter(Phase next) const;
  void enter(Phase next, Instant due = Instant::never());
  Instant time() const { return routing_.groups.now().monotonic; }
  Instant gives_up_at() const;
  Outcome timed_out() const;
  void begin_attempt(Instant now);
  void end_attempt();
  void restart(Duration pause = {});

  // Each may destroy this object.
  void follow(WriteStep step);
  void perform(write_step::Wait /*step*/) {}
  void perform(const write_step::Delegate& step);
  void perform(write_step::Withdraw step);
  void perform(const write_step::Settle& step);
  void perform(write_step::StageAgain step);
  void perform(write_step::Abort step);
  void perform(write_step::Retry step);
  void perform(write_step::AwaitGroup step);
  void perform(const write_step::RaiseBudget& step);
  void perform(const write_step::LockMore& step);
  void perform(const write_step::AskOwners& step);
  void perform(write_step::Yield step);
  void perform(write_step::Commit step);
  void perform(Outcome outcome);

  void seal(Instant now);
  void send_seals(GroupId group, bool voids);

  void stage(Instant now);
  void send_stage(size_t index, state::Stage& operation);
  void on_vote(size_t index, GroupReply<state::Vote> reply);
  void watch_votes(Instant now);
  bool is_late() const { return time() - staged_at_ > routing_.options.request_timeout / 2; }
  void abort_votes();

  void lock(LockPlan::Locks locks);
  void drop_latecomers_if_keys_expire(const Attempt::LockResult& result);
  void watch_locks(Instant now);
  void on_fate(Attempt::Fate fate, const Reply& error);

  Routing& routing_;
  Plan plan_;
  Listener listener_;
  // It has one of these three.
  std::optional<StagePlan> stages_;
  std::unique_ptr<LockedWork> work_;
  std::unique_ptr<SealTally> seals_;

  Phase phase_ = Phase::pausing;
  Instant due_at_{0};
  GroupId obstacle_;
  unsigned tries_ = 0;  // with locks, only those that need a pause
  unsigned suspicions_ = 0;
  bool takes_latecomers_ = true;  // after some were dropped, replies would go to the wrong clients
  Duration busy_before_;          // Groups::busy_time() when the deadline was set

  // Of the present attempt.
  Instant staged_at_;
  Duration busy_before_round_;
  int64_t groups_to_lock_ = 0;
  size_t latecomers_ = 0;  // the last requests have joined after it has asked for its locks
  std::optional<VoteTally> votes_;
  std::unique_ptr<Attempt> attempt_;
  std::optional<OwnerQueries> queries_;
  OpenCalls calls_{routing_};
};

}  // namespace coterie::shard
