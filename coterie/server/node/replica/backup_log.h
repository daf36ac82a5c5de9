// What backups need of a replica's log: its applied entries, the digests that belong to them, and that
// compaction spares what they have yet to read (docs/decisions/0052-backups.md).
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "coterie/server/log/log.h"
#include "coterie/server/node/messages/backup_piece.h"
#include "coterie/server/node/messages/durability.h"
#include "coterie/server/node/replica/group_io.h"
#include "coterie/server/raft/raft.h"

namespace coterie::node {

struct LogPiece {
  Index applied;  // by the replica
  std::vector<Entry> entries = {};
  std::vector<StateDigest> digests = {};  // that belong to them
};

class BackupLog {
 public:
  static constexpr size_t digests_kept = 1'024;

  // All four outlive this object. No piece has much more than `piece_bytes_max`.
  BackupLog(GroupIo& io, const store::Log& log, const raft::Raft& raft, const state::State& state,
            size_t piece_bytes_max)
      : io_(io), log_(log), raft_(raft), state_(state), piece_bytes_max_(piece_bytes_max) {}

  LogPosition position() const;  // of the last applied entry
  // `done` gets one piece of the applied entries from `first` to `last`, perhaps at once, and never
  // after the log is closed. An error: this replica does not have `first` any more. REQUIRES: first != 0
  void read_entries(Index first, Index last,
                    const std::function<void(const Result<LogPiece>&)>& done);
  // A reader on this node stands there until it names another place, or 0. Reader 0 stands for those
  // that this node cannot follow: each of their places is kept for backup_idle_limit.
  void keep_from(Index first, uint64_t reader);
  void on_digest(const StateDigest& digest);

  // The first entry to keep on the disk, when the replica itself needs those from `needed` on.
  // Readers hold the log back by one compaction at most.
  Index first_kept(Index needed);
  Index first_unread() const;  // above all entries if there is no reader

 private:
  std::vector<StateDigest> digests_between(Index first, Index end) const;

  GroupIo& io_;
  const store::Log& log_;
  const raft::Raft& raft_;
  const state::State& state_;
  size_t piece_bytes_max_;
  std::map<uint64_t, Index> readers_;
  std::deque<std::pair<Index, Instant>> kept_;  // from where and until when; both rise
  std::deque<StateDigest> digests_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  Index needed_before_;  // at the last compaction
};

}  // namespace coterie::node
