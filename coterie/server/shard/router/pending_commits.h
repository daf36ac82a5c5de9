// What a coordinator still has to do once a transaction is decided: each group applies its part, and then
// the record of the decision is dropped. No client waits for that, so it lingers a moment, to share a log
// entry and a sync with the node's next request to that group. Whatever fails is left to the resolvers.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "coterie/server/shard/groups/groups.h"
#include "coterie/server/state/sharding/parallel_commit.h"

namespace coterie::shard {

// For any operation but Prepare.
CallId send_parallel_commit(Groups& groups, GroupId group,
                            const state::ParallelCommitOperation& operation, Done done);

class PendingCommits {
 public:
  // Is called when the parts are applied, or their groups cannot be reached. It may be empty.
  using Applied = std::function<void()>;

  // `groups` outlives it. `linger`: as in RouterOptions.
  PendingCommits(Groups& groups, Duration linger) : groups_(groups), linger_(linger) {}

  // For a prepared transaction. An urgent one does not linger, and neither does one with a callback.
  void finish_prepared(const state::CommitDecision& decision, std::vector<GroupId> participants,
                       bool is_urgent, Applied applied = {});
  // For a transaction that its home has committed. REQUIRES: with a callback, some part has steps
  void finish(const state::TransactionId& id, GroupId home, std::vector<state::Part> others,
              bool is_urgent, Applied applied = {}, uint64_t ticket = 0);

  // Sends what is soon due for the group. flush() does so only if that releases locks.
  void send(GroupId group);
  void flush(GroupId group);
  void turn(Instant now);
  Instant next_deadline() const;
  bool is_open(const state::TransactionId& id) const { return open_.contains(id.number); }

 private:
  struct Pending {
    state::FinishPrepared finish_prepared;
    std::vector<state::Finish> finishes;
    Instant due = Instant::never();
  };
  struct Open {
    std::vector<GroupId> keepers;  // of its record; empty once a group has not been reached
    size_t missing = 0;
    Applied applied;
    uint64_t ticket = 0;  // as in GroupRead
  };

  Pending& pending_for(GroupId group, Instant due);
  void on_applied(const state::TransactionId& id, const Response& reply, Instant now);

  Groups& groups_;
  const Duration linger_;
  std::map<GroupId, Pending> pending_;
  std::map<uint64_t, Open> open_;  // by the transaction's number
};

}  // namespace coterie::shard
