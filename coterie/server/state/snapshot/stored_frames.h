// The frames with which a checkpoint names stored values (docs/formats/state-snapshot.md). Writing or reading
// a name makes the table keep that value for as long as the checkpoint is needed.
#pragma once

#include <cstdint>
#include <memory>

#include "coterie/server/state/search/index.h"
#include "coterie/server/state/values/record.h"
#include "coterie/server/state/values/stored_values.h"
#include "coterie/server/state/values/tree_frames.h"

namespace coterie::state {

struct StateData;

void write_stored_record(snapshot::FrameWriter& frame, uint8_t db, const Record& record,
                         uint32_t checkpoint,
                         std::span<const std::shared_ptr<search::Index>> indexes);
// `checkpoint`: 0 if the snapshot is none.
bool is_written_by_trees(const StateData& state, const Value& value, uint32_t checkpoint);
// The first frame of a value that is_written_by_trees().
void write_record_by_trees(snapshot::FrameWriter& frame, uint8_t db, const Record& record,
                           uint32_t checkpoint,
                           std::span<const std::shared_ptr<search::Index>> indexes);
// Writes a frame if that element is a stored block of a stream. Returns how many blocks it names.
uint64_t write_stored_blocks(snapshot::FrameWriter& frame, const Value& value, uint64_t element,
                             uint32_t checkpoint);

// Keeps the value without naming it. Of a stream or collection it keeps some blocks from `block` on, which becomes 0
// after the last. Returns how many it has looked at.
uint64_t keep_stored(const Value& value, uint64_t& block, uint32_t checkpoint);

struct LoadedRecord {
  Bytes key;
  Value value;
  Revision revision;
  int64_t deadline_ms = no_deadline;
  std::optional<std::vector<search::Document>> documents;  // of a value that is only named
};

struct StoredFrames {
  // False: the frame is malformed, or this is no checkpoint.
  bool read_record(snapshot::FrameReader& in, uint8_t& db, LoadedRecord& record) const;
  // The rest of a frame `record_by_trees`, and the frames that follow it. They set `positions_missing`.
  bool begin_trees(snapshot::FrameReader& in, uint8_t db, LoadedRecord& record,
                   uint64_t& positions_missing);
  bool read_leaves(snapshot::FrameKind kind, snapshot::FrameReader& in, Value* collection,
                   uint64_t& positions_missing);
  // `stream`: nullptr if only the names are wanted.
  bool read_blocks(snapshot::FrameReader& in, Value* stream, uint64_t& elements_missing) const;
  // For a snapshot with more contents than fit in memory, as after a restore. After each frame of a value.
  void store_if_short(const StateData& state, Value& value, bool is_complete);

  std::shared_ptr<StoredValues> values = nullptr;
  uint32_t checkpoint = 0;
  uint64_t blocks_done = 0;  // of the stream that is being read
  bool has_stored = false;
  std::optional<TreeReader> trees = {};  // of the collection that is being read
};

}  // namespace coterie::state
