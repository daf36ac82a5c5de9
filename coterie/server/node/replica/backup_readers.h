// Serves the programs that back up this node's cluster (docs/decisions/0052-backups.md). A reader
// pulls either a snapshot of a frozen copy of the state, or the committed entries from an index on.
// Each request gets one piece (backup_piece.h), so that no turn takes long. Both begin with a read
// index, and so hold every write that was acknowledged before they were asked for.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/log/log.h"
#include "coterie/server/node/messages/durability.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/replica/apply_pace.h"
#include "coterie/server/node/replica/group_io.h"
#include "coterie/server/raft/raft.h"

namespace coterie::node {

class LostKeys;  // tiering/lost_keys.h

struct LogPiece {
  Index applied;  // by the replica
  std::vector<Entry> entries = {};
  std::vector<StateDigest> digests = {};  // that belong to them
};

class BackupReaders {
 public:
  static constexpr size_t readers_max = 8;
  static constexpr Duration idle_limit = seconds(60);  // then a reader loses its place
  static constexpr size_t digests_kept = 1'024;

  static std::string too_many_error();

  // All five outlive this object. No piece has much more than `piece_bytes_max`.
  BackupReaders(GroupIo& io, const store::Log& log, const raft::Raft& raft,
                const state::State& state, ApplyPace& pace, Duration request_timeout,
                size_t piece_bytes_max);
  ~BackupReaders();

  // As Durability::read_backup and Durability::end_backup. `next_round`: see Freshness.
  void submit(Ticket ticket, uint64_t reader, const BackupRequest& request, ClusterId cluster,
              uint64_t next_round);
  void end(uint64_t reader);
  // Readers that are within a snapshot get no_memory_for_backup_error for their next piece.
  void drop_copies();
  // For the error of a reader that meets a damaged value. It outlives this object's last turn.
  void set_lost_keys(const LostKeys& keys) { lost_keys_ = &keys; }

  // For a sharded cluster, whose backup knows from a point how far to read. `done` gets one piece of
  // the applied entries from `first` to `last`, perhaps at once, and never after the log is closed. An
  // error: this replica does not have `first` any more. REQUIRES: first != 0
  void read_entries(Index first, Index last,
                    const std::function<void(const Result<LogPiece>&)>& done);
  // For the idle_limit, as if a reader stood there.
  void keep_log_from(Index first);

  void committed(const Entry& entry) { applied_bytes_ += entry.bytes.size(); }
  void on_digest(const StateDigest& digest);
  // The first entry to keep on the disk, when the replica itself needs those from `needed` on.
  // Readers hold the log back by one compaction at most.
  Index first_kept(Index needed);

  bool idle() const { return readers_.empty() && answers_.empty(); }
  // A reader waits for a read index, and no round has begun for it yet.
  bool wants_round(uint64_t next_round) const { return wanted_round_ >= next_round; }
  void end_turn(uint64_t applied_round, Now now);
  Instant next_deadline() const;
  std::vector<std::pair<Ticket, Reply>> take_answers() { return std::exchange(answers_, {}); }

 private:
  struct Reader;

  void await_round(Reader& reader, uint64_t round);
  bool begin(Reader& reader);
  size_t piece_bytes(Reader& reader) const;
  void serve_snapshot(Reader& reader);
  void serve_log(Reader& reader);
  void read_disk(Reader& reader);
  std::vector<StateDigest> digests_between(Index first, Index end) const;
  void answer(Reader& reader, std::span<const std::string_view> data);
  void refuse(Reader& reader, std::string_view error);

  GroupIo& io_;
  const store::Log& log_;
  const raft::Raft& raft_;
  const state::State& state_;
  ApplyPace& pace_;
  Duration request_timeout_;
  size_t piece_bytes_max_;
  const LostKeys* lost_keys_ = nullptr;
  std::map<uint64_t, std::unique_ptr<Reader>> readers_;
  std::deque<StateDigest> digests_;
  std::deque<std::pair<Index, Instant>> kept_;  // from where and until when; both rise
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  uint64_t applied_bytes_ = 0;
  uint64_t wanted_round_ = 0;
  Index needed_before_;  // at the last compaction
  std::vector<std::pair<Ticket, Reply>> answers_;
};

}  // namespace coterie::node
