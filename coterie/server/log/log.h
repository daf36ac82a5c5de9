// The durable log of one replica. What was acknowledged is in it; what is in it is checked before
// it is used. Files of a data directory (docs/formats/log.md):
//
//   identity        written once and synced: format version, cluster, node, replica
//   state           term, vote and damage flag, in two preallocated slots, always synced
//   N.log           segments (N: 10 digits), zero-filled or reused; a record counts only in the
//                   segment and at the place where it was written
//   N.snap          snapshots (N: the index, 20 digits), checksummed by block; one counts when its
//                   footer is durable
//
// Recovery tells three ends apart. Only good records: whole. A bad last batch with nothing
// good behind it: torn (or rotted after its acknowledgement, which cannot be told apart): it is
// cut. Bad with good behind it, or before a place that is known to have been durable: damage;
// nothing from there on is served, and the replica says so (HardState::damaged) until it has been
// repaired from its peers.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/entry.h"
#include "coterie/base/ids.h"
#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/server/log/entry_places.h"
#include "coterie/server/log/file_check.h"
#include "coterie/server/log/keyring.h"
#include "coterie/server/world/world.h"

namespace coterie::store {

enum class FsyncMode : uint8_t {
  always,    // acknowledged means written and synced
  interval,  // synced every second: a crash may forget that much. After an unclean stop the replica
             // is as wiped
  never,     // left to the kernel; as above
};

// `coterie restore` creates this file before all others, and removes it last.
inline constexpr std::string_view unfinished_restore_file = "restore-unfinished";

struct LogOptions {
  FsyncMode fsync = FsyncMode::always;
  // In whole pages, 1 GiB at most. An entry larger than that gets a segment of its own size.
  uint64_t segment_bytes = 16u << 20;
  Duration sync_interval = seconds(1);
  std::shared_ptr<const Keyring> keys = {};  // null: nothing is encrypted
  bool restoring = false;  // the directory is opened although it has the unfinished_restore_file
  // The log stops growing before less than this is free, so that a start after a crash can copy a
  // segment. It may always have two segments, or none could ever go. 0: it fills the disk.
  uint64_t reserve_bytes = 0;
  // For Log::reuse_segments(): a random number that no client can learn. 0: no file is reused.
  uint32_t reuse_secret = 0;
  // The disk may have sectors of world::physical_sector_bytes. Only a simulation can know better.
  bool wide_sectors = false;
  // In whole pages. A new node waits until its first segment is filled with zeros.
  uint64_t first_segment_bytes_max = UINT64_MAX;
};

// A reserve that is enough for segments of this size, and for the small files.
constexpr uint64_t reserve_for_segments(uint64_t segment_bytes) {
  return segment_bytes + segment_bytes / 16;
}

struct LogSpace {
  uint64_t segment_bytes = 0;  // of a usual one
  // The next two were measured together, a moment ago. None: there is no reserve, or it is not known.
  std::optional<uint64_t> free_bytes = {};
  uint64_t used_bytes = 0;        // by the segments
  bool has_old_segments = false;  // which compact() could remove
  // What the log can still take. None: no limit is known.
  std::optional<uint64_t> room_bytes = {};
};

// Who owns a data directory.
struct ReplicaIdentity {
  ClusterId cluster;  // zero: not bootstrapped yet
  NodeId node;
  ReplicaId replica;
  std::string bootstrap;  // the wire form of the bootstrap membership; empty: not bootstrapped yet
};

struct SnapshotFile {
  Index index;
  Term term;
  std::string
      header;  // opaque to the log: the wire form of the membership and what else the replica keeps
  uint64_t body_bytes = 0;  // of the opaque body behind it
  DataKey key = {};
  // Of an increment: the older snapshot with whose body its own goes on.
  std::shared_ptr<const SnapshotFile> base = nullptr;
  // The replica sets these four. They include the base.
  bool compressed = false;
  uint64_t plain_bytes = 0;    // before compression
  uint64_t current_bytes = 0;  // of those, the keys that no later file has replaced
  Index oldest_part = {};      // a file that was received may hold older snapshots too

  std::vector<const SnapshotFile*> files() const;  // this one, its base, and so on
  bool has_file(Index of) const;
  uint64_t total_bytes() const;  // of their bodies
};

// The segment files that are outdated or not under the current master key, those included that are
// being made or removed.
struct OldSegments {
  uint64_t all = 0;
  uint64_t in_clear = 0;
  uint64_t under_old_keys = 0;
  // They go with Log::compact() of this index. 0: they go by themselves. UINT64_MAX: an entry must
  // be written and synced first.
  Index keep_from;
};

// Takes a snapshot's body while Log::open() reads it, so that it is read once and never in memory
// as a whole; and says whether it is of any use.
class SnapshotTaker {
 public:
  virtual ~SnapshotTaker() = default;
  // A snapshot begins. What was taken of another one before is void.
  virtual void begin(const SnapshotFile& about) = 0;
  // The next piece of the body, checked. Fault::invalid: it is of another format, and the open
  // fails; another fault: it is of no use, and an older one is tried. The same holds for finish().
  virtual Result<void> take(std::string_view piece) = 0;
  // That was all, and the whole file is good.
  virtual Result<void> finish() = 0;
};

// How much of the log Log::open() returns. It checks all of it, one segment at a time.
struct LogLoading {
  uint64_t bytes = UINT64_MAX;                // of the newest entries, but the last one at least
  bool (*is_sought)(const Entry&) = nullptr;  // see LogOutline::last_sought
};

// What is known of entries that were not loaded.
struct LogOutline {
  std::map<Index, Term> terms;     // by the first index of each
  std::vector<Entry> memberships;  // the entries of that kind
  Index last_sought;               // in the whole log; 0: there is none
};

// What a data directory holds when it is opened.
struct Recovery {
  std::optional<ReplicaIdentity>
      identity;  // none: an empty directory, or nothing in it can be trusted
  // Whose directory it was, when all that is lost is term and vote. What follows is then what a new
  // open() would return after write_identity(), the term being the highest that is seen. Nothing is
  // removed before that.
  std::optional<ReplicaIdentity> former;
  // Who owned it is lost, but there are snapshots or records in it. Nothing is removed before
  // write_identity().
  bool orphaned = false;
  HardState hard_state;
  bool clean = true;                     // the last stop was clean, or every write was synced
  std::optional<SnapshotFile> snapshot;  // the newest that is whole and of use
  // The log is contiguous, from just behind the snapshot or earlier. It ends with `entries`.
  LogOutline outline;
  std::vector<Entry> entries;
  std::vector<std::string> notes;  // what was cut or found damaged, for the operator
};

class Log {
 public:
  // Submits nothing yet. `disk` outlives the Log. `on_durable(n)`: all writes up to number n are
  // durable (under a weaker FsyncMode: written); called from a completion of the disk, and may call
  // the Log, but for flush(). `on_failure`: the node must stop; nothing is called any more.
  // Fault::no_space is not a failure: see full().
  Log(world::Disk& disk, LogOptions options, std::function<void(uint64_t)> on_durable,
      std::function<void(Error)> on_failure);
  ~Log();
  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;

  // Reads the directory; synchronous, before the first turn. Once. Fault::invalid: another format,
  // or a master key is missing, with what to do; nothing is changed then.
  // Damaged identity or state files: a Recovery without an identity is returned,
  // with a note; the replica is then as wiped. Snapshots are shown to `taker`, if there is one,
  // from the newest on, until one is of use: that is Recovery::snapshot. One that is not is left
  // where it is.
  Result<Recovery> open(SnapshotTaker* taker = nullptr, const LogLoading& loading = {});
  // The entries that open() has found, from `first` on; none if that one is not among them.
  // Synchronous as well. REQUIRES: it has found an identity, or a former one
  Result<std::vector<Entry>> load(Index first) const;
  // What open() has returned is durable. A process that was killed leaves to the next one what the
  // kernel has not written yet, or never will: it is written again first, and until then nothing
  // may be said to others that depends on it. Writes wait by themselves; so does it, on a full
  // disk. True for a new directory.
  bool recovered_is_durable() const;

  // Makes the identity file durable, then calls done. With another replica than that of
  // Recovery::identity, or none: all that the directory held of the log's files is removed first.
  // With that of Recovery::former: term and vote are forgotten for good, the data are kept; done
  // when a new open(), of a new Log, will return them. Once at a time.
  void write_identity(const ReplicaIdentity& identity, std::function<void(Result<void>)> done);

  // Numbered writes, in order: the hard state first, then the entries, which replace all from
  // entries.front().index on. What is submitted in one turn goes to the disk as one write per file.
  // REQUIRES: number rises; there is an identity; entries are contiguous and leave no gap.
  void write(uint64_t number, const std::optional<HardState>& hard_state,
             const std::vector<Entry>& entries);
  // Ends a turn, every turn: what was gathered by write() is submitted, unless the write before is
  // under way: then it goes with the next flush() after that. Also tries again what found no space,
  // and syncs under FsyncMode::interval.
  void flush(Now now);
  // Entries below `keep_from` are no longer needed (a durable snapshot covers them). Whole segments
  // are removed, or reused.
  void compact(Index keep_from);
  // From now on a log that grows quickly reuses old files, which versions before 0.4 cannot read.
  // Only under FsyncMode::always.
  void reuse_segments();
  // From now on no two batches share a physical sector, which versions before 0.5 cannot read. Only
  // with LogOptions::wide_sectors. A log that has such batches goes on with them.
  void widen_batches();
  bool has_wide_batches() const;
  bool has_wide_sectors() const;  // the option
  // A snapshot from elsewhere replaces the log: all entries go; the next one is at `next`.
  // REQUIRES: the snapshot at next - 1 is durable.
  void reset(Index next);
  // Ends the log, whatever it is doing; once. What was accepted is made durable, an identity that
  // are being written are finished, and the end is marked as a clean one; then `done` is called,
  // and nothing else any more, least of all the `done` of write_identity(). What waits for room on
  // a full disk, and so was never reported as durable, is given up: flush() notices. REQUIRES: no
  // call that writes follows.
  void close(std::function<void()> done);

  const EntryPlaces& places() const;  // of the entries whose writes have completed
  // Reads back about `bytes` of entries: `first` at least, and none behind `last`. Fault::not_found,
  // perhaps at once: compact() or reset() has removed it. Any other fault is reported only when a start
  // would take the loss for damage, not for a torn write. `done` is not called after close().
  // REQUIRES: recovered_is_durable(), and the newest write of each of these entries is durable
  using ReadDone = std::function<void(Result<std::vector<Entry>>)>;
  void read(Index first, Index last, uint64_t bytes, ReadDone done) const;

  // Adds the files that a start from the snapshot at this index needs. `with_unused`: also the parts of
  // segments that hold nothing yet.
  void list_checks(FileChecks& checks, Index snapshot, bool with_unused);
  // Removes the segments that have failed their check, as far as the durable snapshot at this index
  // allows. In each turn. True: that takes a newer snapshot.
  bool drop_damaged_segments(Index snapshot);

  // The disk is full: writes wait, or soon will; or what open() has found waits to be settled. All
  // is tried again by flush().
  bool full() const;
  LogSpace space() const;
  // The log leaves so much free beside LogOptions::reserve_bytes, and its segments do not grow beyond
  // `size_bytes_max` in all. Both hold only if it has a reserve.
  void keep_free(uint64_t bytes, uint64_t size_bytes_max = UINT64_MAX);
  uint64_t reserve_bytes() const;
  // How long recent syncs took, the one under way included (a moving maximum over some seconds), as
  // of the last flush().
  Duration recent_sync() const;
  uint64_t durable_number() const;
  // The writes up to this number are synced; under FsyncMode::always it is durable_number().
  uint64_t synced_number() const;
  // Has flush() sync the writes up to durable_number(), whatever the FsyncMode.
  void sync();
  // Of the segments, also those that are prepared or kept for reuse.
  uint64_t bytes_on_disk() const;

  const Keyring* keys() const;  // valid until set_keys(); null: LogOptions had none
  // New segments use the current one of these keys, and the log moves on to such a segment with one
  // of its next writes. REQUIRES: keys(), and `keys` is not null
  void set_keys(std::shared_ptr<const Keyring> keys);
  // The log moves on to a new segment with one of its next writes, and reuses none of the files that it
  // has written so far.
  void outdate_segments();
  OldSegments old_segments() const;
  // The unfinished files that open() has found, and the snapshots other than Recovery::snapshot.
  const std::vector<std::string>& leftovers() const;

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace coterie::store
