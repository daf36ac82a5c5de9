// A State as a stream of bytes and back, in pieces of bounded cost. The bytes are described in
// format/snapshot_format.h.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "coterie/base/payload.h"
#include "coterie/base/result.h"
#include "coterie/server/state/keyspace/omitted_records.h"
#include "coterie/server/state/state.h"

namespace coterie::state {

struct SavedBlocks;  // saved_blocks.h
class WantedValues;

// A frozen copy turned into bytes, piece by piece: next() costs about `size_bytes` whatever the
// size of the state (one key with a large value may cost more than asked: values are cut too).
class SnapshotSource {
 public:
  // With the number of a checkpoint (values/stored_values.h), stored values are only named. Without, their
  // contents are read and included.
  explicit SnapshotSource(State frozen, uint32_t checkpoint = 0);
  ~SnapshotSource();
  SnapshotSource(SnapshotSource&&) noexcept;
  SnapshotSource& operator=(SnapshotSource&&) noexcept;
  // Has it cut large values into blocks, if the feature level allows that and no value is stored. `older`:
  // what take_blocks() gave for the snapshot before, if there is one. REQUIRES: before keep_to() and next()
  void cut_into_blocks(const SavedBlocks& older);
  SavedBlocks take_blocks();    // after the end
  uint64_t kept_bytes() const;  // of the blocks that it has left to its base
  // Makes it an increment (increments.h). REQUIRES: before next(); changes.since()
  void keep_to(ChangedKeys changes);
  // Includes the indexes of so many words (saved_indexes.h), unless it is an increment. REQUIRES: before next()
  void save_indexes(uint64_t words_least);
  std::optional<Payload> next(size_t size_bytes);  // none: the end. An increment's may be empty
  uint64_t work_bytes()
      const;  // all pieces so far, and an allowance for the keys that were left out
  uint64_t key_bytes() const;                                       // the frames of keys among them
  void want_values(size_t size_bytes, WantedValues& wanted) const;  // those of the next piece
  // Lets go of the hash slots that are complete, so that writes to them cost no memory any more.
  void release_sent_keys();
  uint64_t keys_left() const;  // that no piece has begun yet

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

// The reverse. Faces bytes from a disk or a peer.
class SnapshotLoader {
 public:
  // With `header_only` the other frames are only held against the checksum, so they take no memory.
  enum class Keep : uint8_t { all, header_only };
  // Values go into `values` when they exceed its limits. Only a checkpoint may name stored values, and
  // `header_only` adopts these names too.
  explicit SnapshotLoader(Keep keep = Keep::all, std::shared_ptr<StoredValues> values = nullptr,
                          uint32_t checkpoint = 0);
  ~SnapshotLoader();
  void omit_by(OmittedRecords* omitted);      // which outlives the state. Null: none are omitted
  Result<void> feed(std::string_view piece);  // pieces may be cut anywhere
  // Not 0: an increment has just ended, and any snapshot from this index on that is older can follow.
  // That is not so once a part has referred to the blocks of its base.
  Index awaited_base() const;
  Index oldest_part() const;  // the index of the last part that has begun
  // The frames of the keys that were loaded. 0: values were stored meanwhile, which outdates them.
  uint64_t key_bytes() const;
  // Fault::corrupt when incomplete. With `header_only`, an increment needs no base.
  Result<State> finish();

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace coterie::state
