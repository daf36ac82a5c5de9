// Reads several groups as of one moment, without locks or log entries
// (docs/decisions/0084-reads-without-locks.md, tests/models/read.pml).
//
// In a round each group executes its part, and says whether the keys are unlocked and unchanged since a
// mark that this node had before the round. If all say so, all values were current when the round
// began. Marks of earlier reads serve for the first round, so most reads need no second one. If only one
// group has changed, the next round asks the others, and the read takes effect when that one answered.
//
// After several rounds in vain a pipeline goes on in parts, and a single request takes shared locks.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "coterie/server/shard/router/lock_wait.h"
#include "coterie/server/shard/router/run.h"
#include "coterie/server/shard/router/shared_locks.h"
#include "coterie/server/state/read_part.h"

namespace coterie::shard {

// A subclass says what to ask each group, and makes the replies of the answers.
class ReadRun : public Run {
 public:
  ReadRun(Routing& routing, Plan plan, std::function<void(Outcome)> done,
          std::function<void()> changed);
  ~ReadRun() override;
  ReadRun(const ReadRun&) = delete;
  ReadRun& operator=(const ReadRun&) = delete;

  void turn(Instant now) final;
  Instant next_deadline() const final { return look_at_; }
  GroupId obstacle() const final { return obstacle_; }

 protected:
  struct Part {
    state::ReadPart request;
    state::PartAnswer answer;
    GroupRead way = {};  // by which its contents came, without the arguments
    // The rest is ReadRun's own.
    enum class Stage : uint8_t { due, asked, changed, answered } stage = Stage::due;
    CallId call = 0;
    GroupRead last_way = {};
    LockWait lock_wait;
  };
  using Parts = std::map<GroupId, Part>;
  enum class Moment : uint8_t {
    of_each_group,  // the answers need not be of one moment
    common,
    common_with_time,  // and no key may be there that has expired by the time of another group
  };

  // Calls read() or end(), now or later. It is called again when slots have moved.
  virtual void begin() = 0;
  virtual void on_answers(const Parts& parts) = 0;  // likewise; valid until then
  virtual void on_error(const Reply& error) { end({{}, error, true}); }  // of a group; calls end()
  virtual void work() {}  // calls end() or work_later()

  // Nothing more is needed of the groups, so no deadline applies: work() is called in the next turn.
  void work_later();
  void read(Parts parts, Moment moment);
  void end(Outcome outcome);  // may destroy this object
  // Checks the permissions and the size, and tells the statistics. Returns the reply for the client.
  Reply report(size_t request, std::span<const std::string_view> args, Reply reply);
  // For callbacks, which are dropped when the run ends.
  Done guarded(Done done);
  // The groups for a command about all keys.
  std::vector<GroupId> all_groups() const;
  const state::State& control() const { return *routing_.groups.local_state(state::control_group); }

  Routing& routing_;
  Plan plan_;

 private:
  enum class Next : uint8_t { begin, round, work, nothing };

  void go_on(Next next, Duration pause = {});
  void begin_again();
  GroupId group_without_leader() const;
  void do_without_leaders(Instant now);
  void begin_round();
  void ask(GroupId group, Part& part);
  void on_reply(GroupId group, const Reply& reply);
  bool on_refusal(GroupId group, Part& part, const state::RoutedOutcome& outcome);
  void end_round();
  void ask_all_but(GroupId group);
  void conclude();
  bool covers_all_slots() const;
  bool has_overdue_keys() const;
  void escape_writers();
  void release_locks();
  void cancel_calls();

  std::function<void(Outcome)> done_;
  std::function<void()> changed_;
  std::shared_ptr<bool> alive_;  // made when it is first needed
  const Duration busy_before_;
  Next next_ = Next::begin;  // at `look_at_`
  Instant look_at_{INT64_MIN};
  GroupId obstacle_;
  unsigned moves_ = 0, lockings_ = 0;
  std::unique_ptr<SharedLocks> locks_;
  Instant unlock_at_;
  // Of the present parts.
  Parts parts_;
  Moment moment_ = Moment::common;
  bool stale_ = false, ignores_locks_ = false;
  size_t open_ = 0;
  bool is_decisive_ = false;  // the round ends the read, unless a part has changed
  unsigned conflicts_ = 0, refusals_ = 0, overdue_rounds_ = 0;
};

}  // namespace coterie::shard
