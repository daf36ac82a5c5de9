// The segment files of a running log: the one in use, those before it, and one that is prepared so
// that a write never waits for zeros to be written. Segments of no use any more are removed. While
// the log grows quickly and the disk has plenty of room, their files are reused instead, which saves
// writing the zeros (docs/decisions/0094-reused-segments.md).
//
// After a small first segment, each is as large as the log before it, until they have the usual size.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/server/log/assemble_log.h"
#include "coterie/server/log/log.h"
#include "coterie/server/log/segment_format.h"
#include "coterie/server/log/state_file.h"
#include "coterie/server/world/world.h"

namespace coterie::store {

class SegmentFiles {
 public:
  // `on_ready`: a segment has been prepared. `on_failure`: the disk has failed.
  SegmentFiles(world::Disk& disk, StateFile& state, const LogOptions& options,
               std::function<void()> on_ready, std::function<void(Error)> on_failure);
  ~SegmentFiles();

  void adopt(const ReplicaIdentity& identity, const AssembledLog& log, uint32_t sequence_max);
  void set_cluster(const ClusterId& cluster);  // for the headers to come
  void set_keys(const Keyring* keys);          // the same; it outlives the next call
  void outdate_all();                          // as Log::outdate_segments()
  // Gives up a prepared segment that is outdated or under another master key, and prepares another.
  void renew_spare();
  void replace_spare();  // whatever its key. REQUIRES: spare()
  // What was recovered is durable: prepares a segment, removes what is of no use.
  void start();

  // The segment in use. The next batch goes to offset(); before the first batch of a segment comes
  // an opening, if !begun(). REQUIRES, but for end(): is_open()
  bool is_open() const;
  uint32_t sequence() const;
  uint64_t offset() const;
  bool begun() const;
  const DataKey& key() const;
  // It should take no further batch, because it is one of old_segments(). It stays in use until the
  // next is prepared, unless it is plaintext and should be encrypted.
  bool outdated() const;
  uint64_t room() const;  // 0 when none is in use
  LogEnd end() const;     // of what has been written, in whatever segment
  // A batch up to `offset` has been written.
  void advance(uint64_t offset);
  // A batch with this lowest index is durable in this segment.
  void lower(uint32_t sequence, Index low);

  // Takes the prepared segment into use if it has room for its opening and a record with a body
  // of this size.
  // Otherwise one is being prepared, or will be by retry(): on_ready tells.
  bool open_next(uint64_t body_bytes);
  // Prepares a segment if none is there.
  void prepare();
  bool preparing() const;
  bool no_space() const;  // the last attempt to prepare one found the disk full
  void retry();           // after no_space()
  // A segment finds no space if it would leave less than `bytes` free, or take the log beyond
  // `size_bytes_max`, unless the log needs it to go on at all. With 0 `bytes`, the free space is never
  // asked for.
  void keep_free(uint64_t bytes, uint64_t size_bytes_max = UINT64_MAX);
  // In each turn. It asks the disk now and then, and prepares a segment that has become possible.
  void watch_free_space(Instant now);
  LogSpace space() const;

  // Entries below are not needed: removes the segments that hold nothing else, never the last.
  void compact(Index keep_from);
  void allow_reuse(uint32_t secret);  // as in LogOptions
  // In each turn. Removes the files that are kept for reuse, once that does not pay any more.
  void tend_reusable(Instant now, bool disk_is_full);
  uint64_t bytes_on_disk() const;
  uint64_t segment_bytes() const;  // of a usual one
  const std::vector<LiveSegment>& live() const;
  // How many of those, from the oldest on, are not needed for the entries from `keep_from` on.
  size_t unneeded(Index keep_from) const;
  const std::optional<LiveSegment>& spare() const;
  void never_reuse(uint32_t sequence);      // nor any older file
  std::vector<uint32_t> sequences() const;  // of all files, live or not
  OldSegments old_segments() const;

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace coterie::store
