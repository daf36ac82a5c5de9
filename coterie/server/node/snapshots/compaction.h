// When a replica makes a snapshot, and how fast. A snapshot is due
// when the log has grown by a share of the last one's size, so the bytes written for each byte of
// log do not grow with the data (Ongaro's dissertation, 2014, section 5.1.2;
// docs/decisions/0026-snapshots-in-proportion.md). The time that a replay of the log would take moves
// that point in both directions.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/base/time.h"
#include "coterie/server/raft/raft.h"

namespace coterie::node {

class Compaction {
 public:
  // See ReplicaOptions.
  struct Limits {
    uint64_t snapshot_log_bytes = 0;
    uint64_t snapshot_log_percent = 0;
    uint64_t keep_log_bytes = 0;
    Duration replay_time = {};
  };

  // `raft` outlives it.
  Compaction(const raft::Raft& raft, const Limits& limits)
      : raft_(raft), limits_(limits), applied_(raft.snapshot().index) {}

  // The state has come up to `applied`, by entries of `applied_bytes` since the start. Applying has
  // taken `work` since the last call. Returns the bytes since then.
  uint64_t advance(Index applied, uint64_t applied_bytes, Duration work, Instant now);

  // Whether to begin a snapshot of about `data_bytes`. `asked`: a client wants one.
  bool due(uint64_t data_bytes, bool asked, Instant now) const;
  // A snapshot at the index of the last advance().
  void begun() { since_begun_ = {}; }
  void made() {
    since_snapshot_ = since_begun_;
    failures_ = 0;
  }
  void failed(Instant now) {
    failed_at_ = now;
    ++failures_;
  }
  // One from the leader.
  void installed(Index index);

 private:
  struct Growth {
    uint64_t bytes = 0;
    uint64_t entries = 0;
    Duration replay_time = {};
  };

  bool is_slow_to_replay(uint64_t data_bytes) const;

  const raft::Raft& raft_;
  Limits limits_;
  Index applied_;
  uint64_t applied_bytes_ = 0;
  Growth since_snapshot_, since_begun_;
  Instant burst_ends_at_{INT64_MIN};
  int64_t failures_ = 0;  // in a row
  Instant failed_at_{INT64_MIN / 2};
};

// Divides the making of a snapshot into steps that a client hardly notices. They follow each other
// at once while nobody writes. Otherwise they are short, and take about a quarter of the time; but the
// snapshot grows several times as fast as the log, so it ends before the next one is due.
class SnapshotPace {
 public:
  // The bytes to make in a turn that has applied `applied_bytes`; 0 during a pause.
  size_t step(uint64_t applied_bytes, Instant now);
  // What the last step has made, and when.
  void stepped(uint64_t bytes, Instant began, Instant ended);
  void hurry();  // writes are waiting for the snapshot, so the next step has no pause before it
  Instant next_step() const { return next_step_; }

 private:
  uint64_t owed_bytes_ = 0;
  uint64_t short_step_bytes_ = UINT64_MAX;  // at the speed of the last step
  Instant busy_until_{INT64_MIN};
  Instant next_step_{INT64_MIN};
};

}  // namespace coterie::node
