// The Snapshotter keeps a replica's log short. It makes a snapshot when compaction.h, the disk budget,
// SAVE, a renewal or a damaged file asks for one, and takes in the snapshots of the leader.
#pragma once

#include <deque>
#include <functional>
#include <optional>

#include "coterie/server/node/replica/backup_log.h"
#include "coterie/server/node/replica/catch_up.h"
#include "coterie/server/node/replica/file_renewal.h"
#include "coterie/server/node/replica/replica_core.h"
#include "coterie/server/node/replica/saves.h"
#include "coterie/server/node/replica/scrubber.h"
#include "coterie/server/node/snapshots/compaction.h"
#include "coterie/server/node/snapshots/disk_budget.h"

namespace coterie::node {

class Snapshotter {
 public:
  struct Callbacks {
    std::function<void()> installed;           // a snapshot of the leader has replaced the state
    std::function<void(Instant)> wants_entry;  // any, so that a new snapshot can follow
  };

  // `newest`: what the log has found. All references outlive it.
  Snapshotter(ReplicaCore& core, std::optional<store::SnapshotFile> newest, CatchUp& catch_up,
              BackupLog& backup_log, Callbacks callbacks);

  void on_chunk(raft::Message&& message);
  // In each turn, in this order.
  void load_received();  // drops the keys of the state first
  void give_chunk_to_raft();
  void carry_out(raft::Effects& effects);
  bool compact(Now now);  // returns whether there is more to do at once
  bool has_work() const { return chunk_waits() || snapshots_.expanding() || snapshots_.can_load(); }
  Instant next_deadline() const;

  // Of this node's disk. Once in each turn, also before the log is recovered.
  FreeSpace measure_space();
  void set_compression(bool on) { compresses_snapshots_ = on; }
  bool compresses() const { return compresses_snapshots_; }
  // In each turn of a shutdown, until it is true: the files are checked, and damaged ones replaced.
  bool is_ready_to_stop(Instant now);
  // The log is being closed: what its disk completes from now on changes nothing here.
  void retire() { retired_ = true; }
  // The state is wrong (group/divergence.h), so no snapshot is sent from now on.
  void distrust_state() { distrusted_ = true; }

  const Snapshots& files() const { return snapshots_; }
  const DiskBudget& disk_budget() const { return disk_budget_; }
  Scrubber& scrubber() { return scrubber_; }
  Saves& saves() { return saves_; }
  const Saves& saves() const { return saves_; }
  FileRenewal& renewal() { return renewal_; }
  const FileRenewal& renewal() const { return renewal_; }

 private:
  void give_up_copy();  // a snapshot that is still reading the state fails
  bool chunk_waits() const { return !chunks_.empty() && snapshots_.ready_for_chunk(); }
  bool has_level_risen() const;
  void snapshot_if_due(Now now);
  bool take_seat(Instant now);
  bool wants_rewrite(Instant now) const;
  void note_loaded();
  Index first_within_room(uint64_t entry_bytes) const;
  state::ChangedKeys take_changes();
  bool may_keep_old_files() const;
  bool make_step(size_t bytes, Instant now);
  void on_snapshot_made(const raft::SnapshotPoint& point, const Result<void>& written);
  void on_snapshot_received(const raft::SnapshotPoint& point, std::optional<state::State> state);
  DiskBudget::Sizes sizes_of_snapshot() const;
  Instant old_files_gone_at() const;

  ReplicaCore& core_;
  CatchUp& catch_up_;
  BackupLog& backup_log_;
  const Callbacks callbacks_;
  Snapshots snapshots_;
  DiskBudget disk_budget_{core_.log.reserve_bytes(), sizes_of_snapshot()};
  FileRenewal renewal_{core_.io, core_.log, snapshots_};
  Scrubber scrubber_{core_};
  Saves saves_{core_.state.revision(), scrubber_, core_.io.now()};
  std::deque<raft::Message> chunks_;  // of a snapshot, not yet given to Raft
  Instant chunks_from_{0};            // none are taken before
  Compaction compaction_{core_.raft,
                         {core_.options.snapshot_log_bytes, core_.options.snapshot_log_percent,
                          core_.options.keep_log_bytes, core_.options.snapshot_replay_time}};
  Index log_needed_from_;  // not 0: the disk keeps older entries only for a follower
  SnapshotPace snapshot_pace_;
  ReadSeats::Seat seat_;
  FrozenCopies::Handle frozen_;                  // while a snapshot holds a frozen state
  Instant advanced_at_{0};                       // when that was last read
  Instant snapshot_step_at_ = Instant::never();  // the end of a pause
  Instant entry_wanted_at_{0};
  Instant rewrite_at_{0};
  // The feature levels of the newest snapshot, or else of the bootstrap, and of the last one that was begun.
  uint16_t saved_level_ = core_.options.founding_level, begun_level_ = 0;
  bool has_failed_ = false;          // the last snapshot
  bool log_is_damaged_ = false;      // behind the newest snapshot
  bool holds_values_twice_ = false;  // the newest snapshot has contents that went into value files
  std::optional<uint64_t> last_check_;  // of a shutdown
  Instant last_check_until_;
  bool retired_ = false;
  bool distrusted_ = false;
  bool compresses_snapshots_ = true;
};

}  // namespace coterie::node
