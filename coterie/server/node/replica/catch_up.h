// How a leader makes sure that a follower which is behind catches up, whatever the write load. The
// log that such a follower needs stays on the disk for as long as the follower makes progress, and
// the snapshot that it is being sent is not replaced. What writers may add to that log has a bound:
// from half of it on, they are admitted only in proportion to the follower's progress, and at the
// bound not at all.
// A follower that makes no progress is not waited for. Writers never wait for a member that the group
// can spare: when it has fallen too far behind, it loses the log and needs a snapshot
// (docs/decisions/0036-catching-up.md).
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/server/log/entry_places.h"
#include "coterie/server/raft/raft.h"

namespace coterie::node {

class CatchUp {
 public:
  // The bound is this share of the data, if that is more than `log_bytes`.
  static constexpr uint64_t data_per_log_byte = 4;
  // For a member that writers do not wait for, so many times the bound are kept.
  static constexpr uint64_t kept_bounds = 4;
  static constexpr Duration usual_patience = seconds(2);
  static constexpr int64_t patience_factor_max = 16;

  // What the leader's own snapshots are doing.
  struct Own {
    uint64_t data_bytes = 0;                // the size of the state
    Index making_at;                        // 0: no snapshot is being made
    uint64_t made_bytes = 0;                // rises while one is made
    uint64_t bound_bytes_max = UINT64_MAX;  // less on a disk that is nearly full
    bool is_data_group = false;
  };

  // `patience`: for a follower's next progress; it doubles each time that a follower has missed it,
  // until that follower has caught up. `raft` and `places` outlive it.
  CatchUp(const raft::Raft& raft, const store::EntryPlaces& places, uint64_t log_bytes,
          Duration patience)
      : raft_(raft),
        places_(places),
        log_bytes_(log_bytes),
        bound_bytes_(log_bytes),
        patience_(patience) {}

  // In each turn, before entries are proposed and before any are released.
  void observe(const Own& own, Instant now);
  // False: observe() may be left out, since this node has no followers and waits for none.
  bool has_work() const { return first_kept_ != Index(UINT64_MAX) || !raft_.progress().empty(); }
  // This node has been busy for so long, and could not help anybody forward.
  void extend_deadlines(Duration time);

  // The first entry that a follower which makes progress needs; above all entries when there is none.
  Index first_needed() const { return first_kept_; }
  // The same for the followers that writers wait for.
  Index first_awaited() const { return first_needed_; }
  // Such a follower is being sent the newest snapshot.
  bool snapshot_is_needed() const { return snapshot_is_needed_; }

  bool slows_writers() const { return slows_writers_; }
  // Of new entries that may be proposed now; UINT64_MAX unless slows_writers().
  uint64_t room_bytes() const;
  void proposed(uint64_t bytes);

 private:
  struct Follower {
    ReplicaId replica;
    // The furthest that it has got: going over the same ground again is no progress.
    Index has;  // by its log, or by the snapshot that it is being sent
    std::pair<Index, uint64_t> received;
    Instant progress_at{INT64_MIN / 2};
    Instant loaded_by{INT64_MIN};  // if it has the whole snapshot
    bool loads = false;
    int64_t patience_factor = 1;
    bool waited_for = false;
    bool stalled = false;       // it answers, but has made no progress since it was given up
    uint64_t earned_bytes = 0;  // for writers, by its progress through a snapshot in this turn
  };

  void follow(Follower& follower, const raft::Progress& peer, const Own& own, Instant now) const;
  bool can_spare(const raft::Member& member, const Own& own) const;
  uint64_t share_of(uint64_t bytes, uint64_t total_bytes, uint64_t parts) const;
  void pace_writers(NodeId slowest);
  uint64_t measure_backlog(bool loads);

  const raft::Raft& raft_;
  const store::EntryPlaces& places_;
  const uint64_t log_bytes_;
  uint64_t bound_bytes_;
  const Duration patience_;
  Term term_;
  std::map<NodeId, Follower> followers_;
  uint64_t made_bytes_ = 0;
  Index first_needed_{UINT64_MAX};
  Index first_kept_{UINT64_MAX};
  bool snapshot_is_needed_ = false;

  // The entries from backlog_first_ on have the sum of these bytes. Writers do not answer for what a
  // follower has missed while it was away or loaded a snapshot.
  Index backlog_first_{UINT64_MAX};
  uint64_t missed_bytes_ = 0;
  uint64_t backlog_bytes_ = 0;
  bool slows_writers_ = false;
  int64_t credit_bytes_ = 0;  // negative after a block that was larger than the room
};

}  // namespace coterie::node
