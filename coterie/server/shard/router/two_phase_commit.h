// Carries out the writes across groups in which one group needs a value from another, and the reads that
// need locks. It makes attempts (coordinator.h) until one is committed or the time is over, and has the
// calls, the retries and the deadlines. LockedWork makes no calls: it takes each reply, and returns the next
// step (write_steps.h).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "coterie/server/shard/router/locked_work.h"
#include "coterie/server/shard/router/open_calls.h"

namespace coterie::shard {

// Destroying it before it has ended aborts the transaction, if that is still possible.
class TwoPhaseCommit final : public Run {
 public:
  TwoPhaseCommit(Routing& routing, Plan plan, Listener listener);
  ~TwoPhaseCommit() override { end_attempt(); }

  void turn(Instant now) override;
  Instant next_deadline() const override;
  GroupId obstacle() const override { return obstacle_; }
  bool is_committing() const override { return phase_ == Phase::committing; }
  bool includes_control_group() const override { return work_.locks().with_control(); }

 private:
  enum class Phase : uint8_t {
    pausing,  // before an attempt
    probing,  // likewise, until a group has answered or a usage poll has ended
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
  void end_attempt();
  void restart(Duration pause = {});

  // Each of these may call the listener, which may destroy this object.
  void begin_attempt();
  void lock(LockPlan::Locks locks);
  void watch_locks(Instant now);
  void on_fate(Attempt::Fate fate, const Reply& error);
  void follow(WriteStep step);
  void perform(write_step::Retry step);
  void perform(write_step::AwaitGroup step);
  void perform(const write_step::RaiseBudget& step);
  void perform(const write_step::LockMore& step);
  void perform(const write_step::AskOwners& step);
  void perform(write_step::Yield step);
  void perform(write_step::Commit step);
  void perform(Outcome outcome);

  Routing& routing_;
  Plan plan_;
  Listener listener_;
  LockedWork work_{routing_, plan_};
  Phase phase_ = Phase::pausing;
  Instant due_at_{0};
  GroupId obstacle_;
  unsigned pauses_ = 0;      // between attempts; each is longer than the last
  unsigned suspicions_ = 0;  // attempts that a resolver has aborted
  Duration busy_before_;     // Groups::busy_time() when the deadline was set

  // Of the present attempt.
  Duration busy_before_locks_;
  int64_t groups_to_lock_ = 0;
  std::unique_ptr<Attempt> attempt_;
  std::optional<OwnerQueries> queries_;
  OpenCalls calls_{routing_};
};

}  // namespace coterie::shard
