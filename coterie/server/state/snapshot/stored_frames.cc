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

void write_name(snapshot::FrameWriter& frame, StoredValue& value, uint32_t checkpoint) {
  value.keep_for(checkpoint);
  write_summary(frame, value.summary());
}

StoredRef read_name(snapshot::FrameReader& in, const StoredFrames& frames, bool of_block) {
  const std::optional<ValueSummary> summary = read_summary(in);
  if (!summary || frames.checkpoint == 0 || summary->is_block() ||
      (static_cast<ValueType>(summary->type) == ValueType::stream) != of_block)
    return {};
  return frames.values->adopt(*summary, frames.checkpoint);
}

// An index cannot read the value when the checkpoint is loaded.
void write_documents(snapshot::FrameWriter& frame, uint8_t db, const Record& record,
                     std::span<const std::shared_ptr<search::Index>> indexes) {
  for (const auto& index : indexes) {
    const auto* document =
        db == 0 && index->is_about(record) ? index->postings.find(record.key()) : nullptr;
    if (document == nullptr) continue;
    frame.put_bytes(index->postings.plain(*index->schema, *document).packed.view());
    frame.put_bytes(document->vectors.view());
  }
}

void read_documents(snapshot::FrameReader& in, uint8_t db, LoadedRecord& record) {
  for (record.documents.emplace(); db == 0 && !in.at_end();)
    record.documents->push_back({Bytes(in.get_bytes()), Bytes(in.get_bytes())});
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
  write_documents(frame, db, record, indexes);
  frame.end();
}

bool is_written_by_trees(const StateData& state, const Value& value, uint32_t checkpoint) {
  if (state.predates(Old::cold_collections)) return false;
  if (checkpoint != 0) return value.has_stored_leaves();
  return state.settings.tiering && has_two_orders(value) && !value.can_be_stored();
}

void write_record_by_trees(snapshot::FrameWriter& frame, uint8_t db, const Record& record,
                           uint32_t checkpoint,
                           std::span<const std::shared_ptr<search::Index>> indexes) {
  frame.begin(snapshot::FrameKind::record_by_trees);
  frame.put(db);
  frame.put(static_cast<uint8_t>(record.value.type()));
  frame.put(record.revision.value);
  frame.put(record.deadline_ms());
  frame.put(CollectionTrees::of(record.value).positions());
  frame.put_bytes(record.key());
  write_tree_sizes(frame, record.value);
  frame.put<uint8_t>(checkpoint != 0 ? 1 : 0);
  write_documents(frame, db, record, indexes);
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
  if (value.is_stored()) value.stored().keep_for(checkpoint);
  if (value.has_stored_leaves()) {
    const CollectionTrees trees = CollectionTrees::of(value);
    for (uint64_t seen = 0; seen < blocks_at_once; ++seen) {
      const CollectionTrees::Leaf next = trees.next_stored_leaf(block);
      if (next.leaf == nullptr) return block = 0, seen;
      tree::stored_leaf(next.leaf).block->keep_for(checkpoint);
      block = next.end();
    }
    return blocks_at_once;
  }
  if (!value.is(ValueType::stream)) return 1;
  const auto& blocks = value.stream().get().entries.blocks();
  uint64_t seen = 0;
  blocks.visit(block, [&](const StreamBlock& one) {
    if (one.packed.is_stored()) one.packed.stored().keep_for(checkpoint);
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
  read_documents(in, db, record);
  return true;
}

bool StoredFrames::begin_trees(snapshot::FrameReader& in, uint8_t db, LoadedRecord& record,
                               uint64_t& positions_missing) {
  if (!trees.emplace().read_sizes(in, record.value, positions_missing)) return false;
  if (in.get<uint8_t>() != 0) read_documents(in, db, record);
  return true;
}

bool StoredFrames::read_leaves(snapshot::FrameKind kind, snapshot::FrameReader& in,
                               Value* collection, uint64_t& positions_missing) {
  const bool has_names = kind == snapshot::FrameKind::named_leaves;
  if (has_names && checkpoint == 0) return false;
  if (collection == nullptr) return TreeReader().read_names(in, nullptr, *values, checkpoint);
  if (!trees || !(has_names ? trees->read_names(in, collection, *values, checkpoint)
                            : trees->read_elements(in, *collection)))
    return false;
  positions_missing = trees->positions_missing();
  return positions_missing > 0 || std::exchange(trees, std::nullopt)->complete(*collection);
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
  if (values == nullptr || !(state.settings.tiering || values->ignores_tiering)) return;
  const bool is_stream = value.is(ValueType::stream);
  // Half of a collection's two orders is no value yet, but its leaves can be stored.
  const bool has_own_trees = trees.has_value();
  if (!is_stream && !is_complete && !has_own_trees && value.can_be_stored()) return;
  const uint64_t blocks = is_stream ? value.stream().get().entries.blocks().size() : 0;
  const uint64_t first_block = std::exchange(blocks_done, is_complete ? 0 : blocks);
  if (state.keyspace.footprint().unstored + (has_own_trees ? 0 : value.footprint().unstored) +
          (has_own_trees ? trees->unstored_bytes : 0) <=
      values->limits.unstored_bytes_max)
    return;
  has_stored = true;
  if (!has_own_trees)
    return ValueSweep(*values, ValueSweep::Goal::store)
        .move_whole(value, first_block, !is_complete);
  LeafPass all{.work_left = INT64_MAX};
  if (CollectionTrees::for_write(value).store(*values, all, true)) trees->unstored_bytes = 0;
}

}  // namespace coterie::state
