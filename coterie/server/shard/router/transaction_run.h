// Carries requests through as one transaction across groups: attempts (coordinator.h) and rehearsals
// (resumable_rehearsal.h), until one is committed or the time is over.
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

#include "coterie/server/shard/rehearsal/resumable_rehearsal.h"
#include "coterie/server/shard/router/feed_collection.h"
#include "coterie/server/shard/router/owner_queries.h"
#include "coterie/server/shard/router/routing.h"
#include "coterie/server/shard/router/run.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/scripting/long_scripts.h"

namespace coterie::shard {

class TransactionRun final : public Run {
 public:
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
  enum class Stage : uint8_t {
    pausing,
    probing,
    locking,
    trying,
    computing,
    early,
    committing,
    awaiting
  };

  Instant gives_up_at() const;
  Instant idle_clock() const;
  void end_attempt();
  void restart(Duration pause = {});
  void restart_after(GroupId group);

  // In transaction_run_locks.cc.
  void begin_attempt();
  void lock(const std::set<std::string>& keys, bool first);
  std::map<GroupId, state::Lock> locks_for(const std::set<std::string>& keys, bool first);
  void on_locked(const std::map<GroupId, std::vector<std::string>>& keys,
                 Attempt::LockResult result);
  void on_granted(const std::map<GroupId, std::vector<std::string>>& keys,
                  const Attempt::LockResult& result);
  bool owns_all_slots() const;
  void lock_all_groups(std::map<GroupId, state::Lock>& locks) const;
  bool has_missed_a_group(const Attempt::LockResult& result) const;

  // In transaction_run_rehearsal.cc.
  const state::StateData& control_state() const;
  void choose_time();
  void rehearse_locked_keys();
  void continue_rehearsal();
  void pause_long_script();
  bool has_all_keys() const { return !known_.whole_groups.empty() && plan_.shown.empty(); }
  bool needs_locks(const Rehearsed& missing) const;
  void lock_more(const Rehearsed& missing);
  void ask_owners(const Rehearsed& missing);
  void on_trouble(const OwnerQueries::Trouble& trouble);
  void commit_in_time(Rehearsed rehearsed);
  Reporting reporting() const;

  bool take_offers(const Attempt::LockResult& result);
  void restart_for_room(const RoomNeed& need);

  void add_collection(Rehearsed& rehearsed);
  void commit(Rehearsed rehearsed);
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
  NameKnowledge records_;
  bool seals_ = false;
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
  std::shared_ptr<state::LongScript> long_script_;  // null: none has been long
  unsigned moves_ = 0, widenings_ = 0, suspicions_ = 0;
  int64_t groups_to_lock_ = 0;
  Duration busy_before_ = routing_.groups.busy_time();  // when the deadline was set
  GroupId obstacle_;                                    // the group that it has last waited for

  Stage stage_ = Stage::pausing;
  Instant stage_ends_at_{0};
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::vector<CallId> calls_;
  // Of the present attempt.
  std::unique_ptr<Attempt> attempt_;
  Knowledge known_;
  FeedCollection collection_;
  std::map<std::string, uint64_t> seen_;
  std::map<GroupId, std::string> no_room_;  // of groups below level 13
  bool guards_hold_ = true;
  unsigned lock_rounds_ = 0;
  Duration busy_before_locks_;
  Instant locked_since_{0};
  std::pair<uint64_t, uint64_t>
      rules_;             // the versions of the catalog and the feeds at the last lock
  Instant commit_at_{0};  // when the time of the transaction has come
  Rehearsed early_;       // waits for that
  std::optional<OwnerQueries> queries_;
  std::optional<ResumableRehearsal> rehearsal_;
};

}  // namespace coterie::shard
