// Carries requests through as one transaction across groups: attempts (coordinator.h) and rehearsals
// (transaction_rehearsal.h), until one is committed or the time is over.
//
// The first attempt tries all locks at once. After it has met a lock, the later ones wait in the queues,
// for all the keys that are known by then. One that keeps finding further keys ends by locking all groups.
// A blocking command that finds nothing waits without locks, and is tried again when a key is pushed to.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coterie/server/shard/rehearsal/transaction_rehearsal.h"
#include "coterie/server/shard/router/feed_collection.h"
#include "coterie/server/shard/router/routing.h"
#include "coterie/server/shard/router/run.h"
#include "coterie/server/state/data/transaction.h"

namespace coterie::shard {

class TransactionRun final : public Run {
 public:
  // What one transaction may fetch from the groups, and what it may send them.
  static constexpr uint64_t fetched_bytes_max = 32u << 20;
  static constexpr uint64_t step_bytes_max = 44u << 20;

  // Destroying it before `done` is called aborts the transaction, if that is still possible.
  TransactionRun(Routing& routing, Plan plan, std::function<void(Outcome)> done,
                 std::function<void()> changed);
  ~TransactionRun() override;

  void turn(Instant now) override;
  Instant next_deadline() const override;
  bool is_waiting() const override { return stage_ == Stage::awaiting; }
  bool is_committing() const override { return stage_ == Stage::committing; }
  bool includes_control_group() const override { return with_control_; }
  GroupId obstacle() const override { return obstacle_; }
  bool unblock() override;

 private:
  enum class Stage : uint8_t { pausing, probing, locking, trying, committing, awaiting };

  Instant gives_up_at() const;
  void begin_attempt();
  void restart(Duration pause = {});
  void restart_after(GroupId group);
  void lock(const std::set<std::string>& keys, bool first);
  std::map<GroupId, state::Lock> locks_for(const std::set<std::string>& keys, bool first);
  void on_locked(const std::map<GroupId, std::vector<std::string>>& keys,
                 Attempt::LockResult result);
  bool owns_all_slots() const;
  void lock_all_groups(std::map<GroupId, state::Lock>& locks) const;
  bool has_missed_a_group(const Attempt::LockResult& result) const;
  void add_collection(Rehearsed& rehearsed);
  void learn(GroupId group, const std::vector<std::string>& keys, const state::Fetched& fetched);
  void rehearse_again();
  void fetch(const std::set<std::string>& keys, uint64_t bytes, bool must_fit);
  void ask_groups(std::map<GroupId, state::Rehearse> requests,
                  std::function<void(GroupId, state::Rehearsed)> take);
  void try_steps(std::map<GroupId, Trial> trials);
  void commit(Rehearsed rehearsed);
  Reporting reporting() const;
  void report(const Rehearsed& rehearsed) const;
  void await_push(const std::vector<std::string>& wait_args);
  void cancel_calls();
  void fail(Reply error, bool too_much = false);
  void end(Outcome outcome);
  // For callbacks: they are dropped once the attempt or the wait that they belong to has ended.
  Done guarded(Done done) const;

  Routing& routing_;
  Plan plan_;
  std::function<void(Outcome)> done_;
  std::function<void()> changed_;
  // Of all attempts.
  std::optional<Instant> wait_until_;
  std::set<std::string> keys_;
  std::vector<std::string> names_;
  std::vector<state::Guard> guards_;
  std::vector<std::string> watched_;  // the keys of a WATCH, in its order
  uint8_t db_ = 0;
  bool with_control_ = false;
  bool with_all_ = false;
  bool with_all_groups_ = false;  // also those without slots, unless they have retired
  std::set<GroupId> retired_;
  std::optional<state::FeedName> feed_;  // that it collects
  bool waits_ = false;
  bool unblocked_ = false;
  unsigned moves_ = 0, widenings_ = 0, suspicions_ = 0;
  int64_t groups_to_lock_ = 0;
  GroupId obstacle_;  // the group that it has last waited for

  Stage stage_ = Stage::pausing;
  Instant stage_ends_at_{0};
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::vector<CallId> calls_;
  // Of the present attempt.
  std::unique_ptr<Attempt> attempt_;
  Knowledge known_;
  FeedCollection collection_;
  std::map<GroupId, std::pair<int64_t, Revision>> locked_at_;
  std::map<std::string, uint64_t> seen_;
  std::map<GroupId, std::string> no_room_;
  bool guards_hold_ = true;
  bool too_large_ = false;
  unsigned lock_rounds_ = 0, trial_rounds_ = 0;
  uint64_t fetched_bytes_ = 0;
};

}  // namespace coterie::shard
