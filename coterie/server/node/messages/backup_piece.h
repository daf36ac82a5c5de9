// What a node answers to COTERIE BACKUP: an array of two strings, the wire form of a BackupPiece and
// its data. The data are bytes of a snapshot, or whole entries one after the other
// (docs/formats/backup.md).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "coterie/base/entry.h"
#include "coterie/base/ids.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/state/snapshot/partial_digest.h"
#include "coterie/server/state/snapshot/snapshot.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::node {

// The code of the error that says that the log does not have the entry that was asked for.
inline constexpr std::string_view no_log_error = "NOLOG";
inline constexpr std::string_view sharded_cluster_has_no_log =
    "the cluster is sharded, so it has no single log";
inline constexpr std::string_view no_memory_for_backup_error =
    "TRYAGAIN a node was short of memory and has dropped its frozen copy: begin the backup again";

inline constexpr size_t backup_piece_bytes_max = 2u << 20;  // so that no turn takes long

// An entry, named so that it cannot be mistaken for one of another history.
struct LogPosition {
  Index index;
  Term term;
  uint32_t checksum = 0;  // its CRC; 0: not known
  int64_t stamp_ms = 0;

  static LogPosition of(const Entry& entry);
  bool operator==(const LogPosition&) const = default;
  bool is_same_entry(const LogPosition& other) const {
    return index == other.index && term == other.term &&
           (checksum == other.checksum || checksum == 0 || other.checksum == 0);
  }
};

// A place in the log of one group of a sharded cluster.
struct GroupPosition {
  GroupId group;
  ClusterId identity = {};  // as in the shard map: a group that was recovered has another
  LogPosition position = {};

  bool operator==(const GroupPosition&) const = default;
};
// One moment of a sharded cluster: the control group, and then all groups that have slots.
using Point = std::vector<GroupPosition>;

struct BackupPiece {
  ClusterId cluster;
  // Every write that was acknowledged before this time is in the snapshot, or in the entries up to
  // the last piece.
  int64_t until_ms = 0;
  bool last = false;
  LogPosition position;  // of the snapshot; for the log only the index of the last piece
  uint64_t keys = 0;     // of the snapshot
  uint64_t digest = 0;   // of the snapshot, in its last piece: digest_for_backup()
  std::vector<StateDigest> digests;  // that the node has taken after these entries (state_checks.h)
  bool sharded = false;     // each group has its own log, and a snapshot is as in backup_groups.h
  bool has_points = false;  // equals `sharded`; the backups of 0.5 go by it
  Point point = {};         // that was asked for, or of the snapshot in its first piece
};

// Reads the whole state, in the order in which a snapshot does.
state::PartialDigest digest_for_backup(const state::State& state);

Reply reply_with_piece(const BackupPiece& piece, std::span<const std::string_view> data);

// A frozen copy of one group's state, from which a backup reads a snapshot and its digest.
class BackupCopy {
 public:
  explicit BackupCopy(const state::State& state)
      : source_(state), partial_(digest_for_backup(state)) {}

  // Fetches the stored values of the next piece. False: they are not there yet.
  bool is_ready(size_t bytes) { return !source_ || values_.is_ready(*source_, bytes); }
  bool is_damaged() const { return values_.is_damaged(); }
  Payload next(size_t bytes);  // may be empty, while values are fetched or the digest catches up
  bool is_read() const { return !source_ && !partial_; }
  uint64_t keys_left() const { return source_ ? source_->keys_left() : 0; }
  uint64_t digest() const { return digest_; }  // once it is read

 private:
  std::optional<state::SnapshotSource> source_;
  std::optional<state::PartialDigest> partial_;
  state::ReadAhead values_;
  uint64_t digest_ = 0;
};

}  // namespace coterie::node
