// Group commit: when a leader closes a batch. A batch costs a sync on each disk, however little it
// holds, so writes wait while they could not be synced anyway, and the clients that were answered
// together get a moment to come back together. All waits are multiples of the time that syncs have
// lately taken: there is nothing to tune for a slower disk or network.
//
// Helland et al., "Group Commit Timers and High Volume Transaction Systems", 1987.
#pragma once

#include <cstdint>
#include <deque>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"

namespace coterie::node {

class GroupCommit {
 public:
  static constexpr Duration sync_time_max = milliseconds(10);  // a longer one counts as this
  static constexpr size_t batches_max = 64;                    // remembered until they commit

  // When the batch that holds so much is to be closed; at once, if that has passed. At most three times
  // sync_time_max after the last call of closed() or the last commit.
  Instant closes_at(uint64_t requests, uint64_t bytes) const;

  // Before closes_at() in each turn. `durable`: of the leader's own log.
  void begin_turn(Index durable, Instant now);
  // A batch has become the entries up to `last`.
  void closed(Index last, uint64_t requests, Instant now);
  // At the end of a turn: how far the leader's own log is durable, and how far clients have been
  // answered. True: another turn is wanted, to learn when their replies have left.
  bool advanced(Index durable, Index applied, uint64_t requests_waiting, Instant now);

 private:
  struct Batch {
    Index last;
    uint64_t requests = 0;
    Instant closed_at;
    bool synced = false;
  };

  void judge_wait(uint64_t requests);

  std::deque<Batch> uncommitted_;
  Duration last_sync_;
  Duration sync_time_;  // the shorter of the last two: one slow sync makes nobody wait
  Instant synced_at_{0};
  Instant replied_at_{0};
  // Since a turn began during a sync. None does where the loop syncs itself (server/net/files/sync_pace.h).
  uint64_t batches_since_overlap_ = 0;
  unsigned vain_waits_ = 0, impatient_batches_ = 0;
  bool replying_ = false;
  uint64_t requests_expected_ = 0;  // those that waited then, and as many as were answered
};

}  // namespace coterie::node
