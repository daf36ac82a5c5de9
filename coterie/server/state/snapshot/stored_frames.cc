// See stored_frames.h.
#include "coterie/server/state/snapshot/stored_frames.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/keyspace/value_sweep.h"
#include "coterie/server/state/values/stream.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state {

namespace {

void keep_for(StoredValue& value, uint32_t checkpoint) {
  value.checkpoint = std::max(value.checkpoint, checkpoint);
}

void write_name(snapshot::FrameWriter& frame, StoredValue& value, uint32_t checkpoint) {
  keep_for(value, checkpoint);
  write_summary(frame, value.summary());
}

StoredRef read_name(snapshot::FrameReader& in, const StoredFrames& frames, bool of_block) {
  const std::optional<ValueSummary> summary = read_summary(in);
  if (!summary || frames.checkpoint == 0 ||
      (static_cast<ValueType>(summary->type) == ValueType::stream) != of_block)
    return {};
  return frames.values->adopt(*summary, frames.checkpoint);
}

}  // namespace

void write_stored_record(snapshot::FrameWriter& frame, uint8_t db, const Record& record,
                         uint32_t checkpoint,
                         std::span<const std::shared_ptr<search::Index>> indexes) {
  frame.begin(snapshot::FrameKind::stored_record);
  frame.put(db);
  frame.put(record.revision.value);
  frame.put(record.deadline_ms());
  frame.put_bytes(record.key());
  write_name(frame, record.value.stored(), checkpoint);
  for (const auto& index : indexes) {
    const auto* document =
        db == 0 && index->is_about(record) ? index->postings.find(record.key()) : nullptr;
    if (document == nullptr) continue;
    frame.put_bytes(document->packed.view());
    frame.put_bytes(document->vectors.view());
  }
  frame.end();
}

uint64_t write_stored_blocks(snapshot::FrameWriter& frame, const Value& value, uint64_t element,
                             uint32_t checkpoint) {
  if (!value.is(ValueType::stream) || element == 0) return 0;
  const auto& blocks = value.stream().get().entries.blocks();
  const uint64_t first = element - 1;  // the counters come before the blocks
  if (first >= blocks.size() || !blocks.at(first)->packed.is_stored()) return 0;
  uint64_t written = 0;
  frame.begin(snapshot::FrameKind::stored_blocks);
  blocks.visit(first, [&](const StreamBlock& block) {
    if (!block.packed.is_stored()) return false;
    for (const uint64_t part :
         {block.base.ms, block.base.sequence, block.last_added.ms, block.last_added.sequence})
      frame.put(part);
    for (const uint32_t count : {block.entries, block.added, block.redis_bytes}) frame.put(count);
    write_name(frame, block.packed.stored(), checkpoint);
    ++written;
    return frame.frame_bytes() < snapshot::FrameWriter::tail_bytes_least;
  });
  frame.end();
  return written;
}

uint64_t keep_stored(const Value& value, uint64_t& block, uint32_t checkpoint) {
  constexpr uint64_t blocks_at_once = 64;
  if (value.is_stored()) keep_for(value.stored(), checkpoint);
  if (!value.is(ValueType::stream)) return 1;
  const auto& blocks = value.stream().get().entries.blocks();
  uint64_t seen = 0;
  blocks.visit(block, [&](const StreamBlock& one) {
    if (one.packed.is_stored()) keep_for(one.packed.stored(), checkpoint);
    return ++seen < blocks_at_once;
  });
  block = block + seen < blocks.size() ? block + seen : 0;
  return seen;
}

bool StoredFrames::read_record(snapshot::FrameReader& in, uint8_t& db, LoadedRecord& record) const {
  db = in.get<uint8_t>();
  record.revision = Revision(in.get<uint64_t>());
  record.deadline_ms = in.get<int64_t>();
  record.key = Bytes(in.get_bytes());
  StoredRef stored = read_name(in, *this, false);
  if (!stored || db >= databases) return false;
  record.value = Value(std::move(stored));
  for (record.documents.emplace(); db == 0 && !in.at_end();)
    record.documents->push_back({Bytes(in.get_bytes()), Bytes(in.get_bytes())});
  return true;
}

bool StoredFrames::read_blocks(snapshot::FrameReader& in, Value* stream,
                               uint64_t& elements_missing) const {
  do {
    StreamBlock block;
    block.base = {in.get<uint64_t>(), in.get<uint64_t>()};
    block.last_added = {in.get<uint64_t>(), in.get<uint64_t>()};
    for (uint32_t* count : {&block.entries, &block.added, &block.redis_bytes})
      *count = in.get<uint32_t>();
    StoredRef stored = read_name(in, *this, true);
    if (!stored) return false;
    if (stream == nullptr) continue;
    block.packed = BlockBytes(std::move(stored));
    if (elements_missing == 0 || !stream->is(ValueType::stream) ||
        !stream->stream().change().entries.restore(std::move(block)))
      return false;
    --elements_missing;
  } while (!in.at_end());
  return true;
}

void StoredFrames::store_if_short(const StateData& state, Value& value, bool is_complete) {
  if (values == nullptr || !state.settings.tiering) return;
  const bool is_stream = value.is(ValueType::stream);
  if (!is_stream && !is_complete) return;
  const uint64_t blocks = is_stream ? value.stream().get().entries.blocks().size() : 0;
  const uint64_t first_block = std::exchange(blocks_done, is_complete ? 0 : blocks);
  if (state.keyspace.footprint().unstored + value.footprint().unstored <=
      values->limits.unstored_bytes_max)
    return;
  has_stored = true;
  ValueSweep(*values, ValueSweep::Goal::store).move_whole(value, first_block);
}

}  // namespace coterie::state
