// An increment is a snapshot that has only the keys of some ranges of places. The parts that follow it,
// each an older snapshot, have the other keys (docs/formats/state-snapshot.md#increments).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/keyspace/keyspace.h"

namespace coterie::state {

// Reads the fields of a record's first frame, up to and with its key.
std::string_view key_of_frame(snapshot::FrameKind kind, snapshot::FrameReader& in);

// Writes the frames that say which keys an increment has.
class IncrementWriter {
 public:
  explicit IncrementWriter(ChangedKeys changes) : changes_(std::move(changes)) {}

  bool write_next(const Keyspace& keys, snapshot::FrameWriter& frame);  // false: that was all
  bool has(uint64_t place) const { return changes_.places().covers(place); }

 private:
  ChangedKeys changes_;
  uint64_t next_range_ = 0;
};

// Follows the parts of a snapshot, and tells which of their frames count. False means malformed.
class SnapshotParts {
 public:
  bool is_in_first() const { return newer_.empty(); }
  // Between two parts: the next must be at this index or a later one. Otherwise 0.
  Index awaited() const { return awaited_; }
  Index oldest() const { return oldest_; }  // of the parts so far; 0 within the first

  bool read_older_header(snapshot::FrameReader& in, Index first);
  bool read_increment(snapshot::FrameReader& in);
  bool read_ranges(snapshot::FrameReader& in);
  // For all other frames but the last. Of an older part, only the keys count that no newer part covers.
  bool counts(snapshot::FrameKind kind, snapshot::FrameReader in, size_t bytes);
  bool is_replaced(std::string_view key) const;  // by a newer part
  // A part refers to blocks, so a follower must not put it on a snapshot of its own.
  void need_exact_bases() { needs_exact_bases_ = true; }
  bool needs_exact_bases() const { return needs_exact_bases_; }
  void end_part();

  uint64_t key_bytes() const { return key_bytes_; }  // of the frames of keys that have counted
  bool add_up_to(const Keyspace& keys) const;

 private:
  std::map<unsigned, PlaceRanges> newer_;  // by their bits
  PlaceRanges own_;
  Index since_, awaited_, oldest_;
  uint64_t next_range_ = 0;
  std::optional<std::pair<uint64_t, uint64_t>> keys_and_bytes_;
  bool key_counts_ = true, needs_exact_bases_ = false;
  uint64_t key_bytes_ = 0;
};

}  // namespace coterie::state
