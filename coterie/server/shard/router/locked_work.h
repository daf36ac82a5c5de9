// What a transaction does under its locks: it learns what the groups have sent with them, speculatively executes its
// requests (resumable_speculation.h), and makes the parts that are to be committed.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/shard/router/feed_collection.h"
#include "coterie/server/shard/router/lock_plan.h"
#include "coterie/server/shard/router/owner_queries.h"
#include "coterie/server/shard/speculation/resumable_speculation.h"
#include "coterie/server/state/scripting/long_scripts.h"

namespace coterie::shard {

Run::Outcome too_many_keys(const Routing& routing);  // for Routing::locked_keys_max()

class LockedWork {
 public:
  // As for a LockPlan.
  LockedWork(Routing& routing, Run::Plan& plan)
      : routing_(routing), plan_(plan), locks_(routing, plan, known_) {}

  LockPlan& locks() { return locks_; }
  const LockPlan& locks() const { return locks_; }
  Knowledge& known() { return known_; }

  LockPlan::Locks begin_attempt();
  void end_attempt() { speculation_.reset(); }
  // Both take from `queries` only what this node's replicas can answer at once.
  WriteStep take_locks(const Attempt::LockResult& result, Attempt& attempt, OwnerQueries& queries);
  WriteStep speculate(OwnerQueries& queries);
  Instant locked_since() const { return locked_since_; }

  // After the step Commit. None: no group is too full for it.
  std::optional<WriteStep> refusal() const;
  std::map<GroupId, std::vector<state::Step>> take_parts();  // also has its reads tracked
  Speculated& result() { return result_; }
  bool must_collect_more() const { return !collection_.is_complete; }
  void report() const;  // to the node's statistics
  std::shared_ptr<const SeenKeys> seen_keys(int64_t time_ms) const;

 private:
  std::optional<WriteStep> take_offers(const Attempt::LockResult& result);
  void learn(const Attempt::LockResult& result, Attempt& attempt);
  uint64_t seen(const std::string& key) const;  // for a Guard
  void choose_time(Attempt& attempt);
  void announce_long_script();
  WriteStep after_trouble(const OwnerQueries::Trouble& trouble) const;

  Routing& routing_;
  const Run::Plan& plan_;
  Knowledge known_;
  LockPlan locks_;
  std::shared_ptr<state::LongScript> long_script_;  // null: none has been long
  // Of the present attempt.
  FeedCollection collection_;
  std::map<std::string, uint64_t> seen_;
  std::map<GroupId, std::string> memory_errors_;  // of groups that have no budget to offer
  state::GuardOutcome guards_ = state::GuardOutcome::holds;
  Instant locked_since_{0};
  // The versions of the catalog and the feeds at the last lock.
  std::pair<uint64_t, uint64_t> rules_;
  Instant commit_at_{0};  // when the time of the transaction has come
  Speculated result_;
  std::optional<ResumableSpeculation> speculation_;
};

}  // namespace coterie::shard
