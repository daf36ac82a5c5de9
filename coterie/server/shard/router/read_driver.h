// Carries out every read across groups, without log entries. Its ReadMethod says what to ask and joins the
// answers, and ReadValidation says when they are of one moment. The calls, the retries and the deadlines are here.
//
// After several fan-outs in vain a pipeline goes on in parts, and a single request takes shared locks.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "coterie/server/shard/router/open_calls.h"
#include "coterie/server/shard/router/read_method.h"
#include "coterie/server/shard/router/shared_locks.h"

namespace coterie::shard {

class ReadDriver final : public Run {
 public:
  template <class Method>
  ReadDriver(Routing& routing, Plan plan, Listener listener,
             std::in_place_type_t<Method> /*method*/)
      : routing_(routing),
        plan_(std::move(plan)),
        listener_(std::move(listener)),
        method_(std::make_unique<Method>(routing, plan_)) {}

  void turn(Instant now) override;
  Instant next_deadline() const override { return look_at_; }
  GroupId obstacle() const override { return obstacle_; }

 private:
  enum class Phase : uint8_t {
    planning,  // the method begins at `look_at_`
    awaiting_writes,
    asking,
    pausing,  // the next fan-out begins at `look_at_`
    locking,
    asking_snapshots,
    joining,  // the method goes on at `look_at_`
    ended,
  };

  bool may_enter(Phase next) const;
  void enter(Phase next);
  void pause(Phase next, Duration time = {});

  // Each may destroy this object.
  void follow(ReadStep step);
  void perform(read_step::AskGroups step);
  void perform(const read_step::AskSnapshots& step);
  void perform(read_step::AwaitWrites step);
  void perform(read_step::Yield step);
  void perform(Outcome outcome);

  void plan_again();
  GroupId group_without_leader() const;
  void do_without_leaders(Instant now);
  void begin_fanout();
  void ask(GroupId group, const state::ReadPart& request);
  void on_reply(GroupId group, GroupReply<state::PartAnswer> reply);
  void end_fanout();
  void conclude();
  void escape_writers();

  Routing& routing_;
  Plan plan_;
  Listener listener_;
  const std::unique_ptr<ReadMethod> method_;
  const Duration busy_before_ = routing_.groups.busy_time();
  Phase phase_ = Phase::planning;
  Instant look_at_{INT64_MIN};
  GroupId obstacle_;
  unsigned moves_ = 0, lockings_ = 0;
  // Of the present parts.
  ReadValidation fanouts_;
  bool stale_ = false, ignores_locks_ = false;
  unsigned overdue_fanouts_ = 0;
  std::unique_ptr<SharedLocks> locks_;
  Instant unlock_at_;
  OpenCalls calls_{routing_};
};

}  // namespace coterie::shard
