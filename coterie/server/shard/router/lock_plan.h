// What a transaction locks, which grows from one attempt to the next.
//
// The first attempts ask for all locks at once, and wait by timestamp priority. If they keep being refused, the later ones
// wait in order, for all the keys that are known by then. One that keeps finding further keys ends by locking
// all groups.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coterie/server/shard/router/lock_wait.h"
#include "coterie/server/shard/router/routing.h"
#include "coterie/server/shard/router/write_steps.h"
#include "coterie/server/state/data/transaction.h"

namespace coterie::shard {

class LockPlan {
 public:
  using Locks = std::map<GroupId, state::Lock>;

  // Takes the guards of WATCH out of the plan's requests, because the groups check them. The references
  // outlive it.
  LockPlan(Routing& routing, Run::Plan& plan, Knowledge& knowledge);

  // Each begins a fan-out. REQUIRES of the first: the knowledge is that of a new attempt
  Locks first_locks();
  Locks further_locks(const std::set<std::string>& keys) { return locks_for(keys); }
  GroupId home_for(const Locks& locks) const;
  // None: all are granted, and this node's catalog and map are recent enough.
  std::optional<WriteStep> judge(const Attempt::LockResult& result);
  bool lacks_locks_for(const Speculated& missing) const;
  WriteStep widen(const Speculated& missing);  // REQUIRES: lacks_locks_for(missing)

  bool has_too_many_keys() const { return has_too_many_keys_; }  // then it is of no use
  unsigned fanout() const { return fanout_; }                    // of the attempt, from 1
  const std::vector<std::string>& asked(GroupId group) const { return asked_.at(group); }
  Waiting waiting() const;  // in this fan-out
  bool has_to_queue() const { return queues_; }
  void queue_from_now_on() { queues_ = true; }
  bool with_control() const { return with_control_; }
  bool with_all_groups() const { return with_all_groups_; }
  const std::optional<state::FeedName>& feed() const { return feed_; }  // that it collects

 private:
  bool may_try_again(const state::LockTable::Barrier& barrier);
  Locks locks_for(const std::set<std::string>& keys);
  void lock_all_groups(Locks& locks) const;
  bool has_all_keys() const { return !known_.whole_groups.empty(); }
  bool owns_all_slots() const;
  bool has_missed_a_group(const Attempt::LockResult& result) const;

  Routing& routing_;
  const Run::Plan& plan_;
  Knowledge& known_;
  std::set<std::string> keys_;
  NameKnowledge records_;
  std::vector<std::string> names_;
  std::vector<state::Guard> guards_;
  std::optional<state::FeedName> feed_;
  uint8_t db_ = 0;
  bool watches_ = false, queues_ = false, with_control_ = false, with_all_ = false;
  bool describes_views_ = false;
  bool with_all_groups_ = false;  // also those without slots, unless they have retired
  bool has_too_many_keys_ = false;
  std::set<GroupId> retired_;
  unsigned widenings_ = 0, fanout_ = 0, refusals_by_timestamp_ = 0;
  LockWait unranked_;
  std::map<GroupId, std::vector<std::string>> asked_;  // the keys of this fan-out
};

// The encoding of the same request with other arguments.
Payload with_arguments(const state::CommandView& request, std::span<const std::string_view> args);

}  // namespace coterie::shard
