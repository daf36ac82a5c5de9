// Keeps only the newest entries of a replica's log in memory, and reads the others back from the disk
// for whoever still needs them: a follower that is behind, or this replica's own state
// (docs/decisions/0004-log-in-memory.md).
//
// If a committed entry cannot be read back, a follower gets a snapshot instead. In any other case nothing can
// stand in for it, so the node stops, and its next start repairs the log from the peers.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "coterie/server/node/replica/replica_core.h"

namespace coterie::node {

// What the replica's entries may take in memory now. Only the last entry and those that are not
// durable yet stay beyond it.
uint64_t log_memory_limit(const ReplicaCore& core);
// So much waits for this leader's own disk that it should propose nothing.
bool waits_for_own_disk(const ReplicaCore& core);
// What a replica needs of its log to start.
store::LogLoading loading_of_log(const ReplicaOptions& options);

class LogWindow {
 public:
  // Both outlive it. The owner takes entries from the front of `to_apply`, and empties it when a
  // snapshot replaces the state.
  LogWindow(ReplicaCore& core, std::deque<Entry>& to_apply) : core_(core), to_apply_(to_apply) {}

  // In each turn, before Raft is flushed.
  void unload();
  void feed_followers(Now now);
  // After Raft is flushed. Adds committed entries to `to_apply`, until it holds enough for a turn.
  void queue_committed();

 private:
  struct Feed {
    bool reading = false;
    std::vector<Entry> entries;  // read, and not all sent
  };

  Index first_in_demand() const;
  uint64_t read_bytes() const;
  void read_for_follower(const std::shared_ptr<Feed>& feed, Index first);
  void read_to_apply();
  void release_before(Index first);

  ReplicaCore& core_;
  std::deque<Entry>& to_apply_;
  Index queued_;  // the last entry that went there
  // A read that completes is ignored once its flag or its feed is gone.
  std::shared_ptr<bool> reads_to_apply_ = std::make_shared<bool>(false);
  std::map<NodeId, std::shared_ptr<Feed>> feeds_;
  Term feeds_term_;
};

}  // namespace coterie::node
