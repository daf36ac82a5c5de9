// See value_sweep.h.
#include "coterie/server/state/keyspace/value_sweep.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/containers/reclaim_pace.h"
#include "coterie/server/state/values/collection_trees.h"
#include "coterie/server/state/values/stream.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state {

namespace {
// In bytes that take as long to store.
constexpr int64_t work_of_looking = 16, work_of_moving = 512, work_of_reading = 16 << 10;

void shrink_cache_for(uint64_t unstored_bytes, StoredValues::Limits& limits) {
  if (unstored_bytes <= limits.unstored_bytes_beside_cache) return;
  const uint64_t bytes =
      std::min(unstored_bytes - limits.unstored_bytes_beside_cache, limits.cache_bytes);
  limits.unstored_bytes_beside_cache += bytes;
  limits.cache_bytes -= bytes;
  limits.cache_bytes_max -= bytes;
}
}  // namespace

bool ValueSweep::is_crowded(const Keyspace& keyspace, const StoredValues& values) {
  return keyspace.footprint().directory / 5 * 4 > values.limits.directory_bytes_max;
}

bool ValueSweep::is_due(const Record& record) const {
  const Value& value = record.value;
  if (value.is_stored()) return goal_ == Goal::load;
  if (goal_ == Goal::load) return value.is(ValueType::stream) || value.has_stored_leaves();
  if (goal_ == Goal::store_all && !value.has_stored_leaves() &&
      (value.is(ValueType::stream) || value.can_be_stored()))
    return true;
  const Footprint bytes = record.footprint();
  return bytes.unstored > 0 || (is_crowded_ && bytes.directory > 0);
}

bool ValueSweep::goes_into_blocks(const Value& value) const {
  const CollectionTrees trees = CollectionTrees::of(value);
  if (trees.empty()) return false;
  if (!value.can_be_stored()) return true;
  const bool is_worth_it = value.content_bytes() > 3 * values_.block_bytes;
  if (!value.has_stored_leaves()) return is_worth_it && has_room_for_blocks_;
  return (is_worth_it && !is_crowded_) || trees.missing_block() != nullptr;
}

auto ValueSweep::step(Keyspace& keyspace, uint64_t bytes) -> Outcome {
  for (work_left_ = static_cast<int64_t>(bytes); work_left_ > 0 && !has_failed_;) {
    if (db_ == databases) return Outcome::done;
    has_room_for_blocks_ = keyspace.footprint().directory < values_.limits.directory_bytes_max;
    is_crowded_ = is_crowded(keyspace, values_);
    if (slot_ == slots || keyspace.records(db_) == 0 || !may_have_work(keyspace.footprint(db_))) {
      ++db_;
      slot_ = 0;
      rank_ = block_ = 0;
    } else if (!may_have_work(keyspace.footprint(db_, slot_)) || !step_in_slot(keyspace)) {
      slot_ = keyspace.next_used_slot(db_, slot_);
      rank_ = block_ = 0;
      work_left_ -= work_of_looking;
    }
  }
  return has_failed_ ? Outcome::failed : Outcome::goes_on;
}

bool ValueSweep::step_in_slot(Keyspace& keyspace) {
  if (rank_ >= keyspace.slot_size(db_, slot_)) return false;
  const Record* due = nullptr;
  keyspace.visit_slot(db_, slot_, rank_, [&](const Record& record) {
    work_left_ -= work_of_looking;
    if (is_due(record)) return due = &record, false;
    ++rank_;
    block_ = 0;
    return work_left_ > 0;
  });
  if (due == nullptr) return true;
  const size_t pieces_before = reclaim_backlog();
  if (Value value = due->value; move(value))
    keyspace.change_form(db_, KeyPlace(due->key()), std::move(value));
  pace_reclaiming(pieces_before, 0, UINT64_MAX);  // the old leaves are to leave memory now
  if (block_ == 0) ++rank_;
  values_.trim();
  return true;
}

void ValueSweep::move_whole(Value& value, uint64_t first_block, bool is_growing) {
  work_left_ = INT64_MAX;
  block_ = first_block;
  is_growing_ = is_growing;
  if (value.footprint().unstored > 0) move(value);
  values_.trim();
}

bool ValueSweep::move(Value& value) {
  if (value.is(ValueType::stream)) return move_blocks(value);
  if (goal_ == Goal::load ? value.has_stored_leaves() : goes_into_blocks(value))
    return move_leaves(value);
  block_ = 0;
  if (value.has_stored_leaves()) {
    LeafPass all{.work_left = INT64_MAX};
    has_failed_ = !CollectionTrees::for_write(value).load(all);
    work_left_ -= INT64_MAX - all.work_left;
    if (has_failed_) return false;
  }
  work_left_ -= work_of_moving + static_cast<int64_t>(value.content_bytes());
  if (goal_ == Goal::load) {
    work_left_ -= work_of_reading;
    has_failed_ = !values_.storage()->try_load(value.stored());
    if (!has_failed_) value.load();
  } else {
    StoredRef stored = values_.store(value);
    has_failed_ = !stored;
    if (stored) value = Value(std::move(stored));
  }
  return !has_failed_;
}

bool ValueSweep::move_leaves(Value& collection) {
  const CollectionTrees trees = CollectionTrees::for_write(collection);
  LeafPass pass{block_, std::max<int64_t>(work_left_, 1)};
  has_failed_ = !(goal_ == Goal::load ? trees.load(pass) : trees.store(values_, pass, is_growing_));
  block_ = pass.rank < trees.positions() ? pass.rank : 0;
  work_left_ = pass.work_left - work_of_looking;
  return true;
}

bool ValueSweep::move_blocks(Value& stream) {
  const auto is_wanted = [&](const BlockBytes& packed) {
    if (packed.is_stored() || goal_ == Goal::load) return packed.is_stored() && goal_ == Goal::load;
    return packed.storable_bytes() > 0 ||
           (goal_ == Goal::store_all && packed.size() < storable::bytes_least);
  };
  bool has_changed = false;
  do {
    const auto& blocks = stream.stream().get().entries.blocks();
    if (block_ >= blocks.size()) return block_ = 0, has_changed;
    const StreamBlock* due = nullptr;
    blocks.visit(block_, [&](const StreamBlock& block) {
      ++block_;
      if (is_wanted(block.packed)) due = &block;
      return due == nullptr && --work_left_ > 0;
    });
    if (due == nullptr) continue;
    const bool loads = goal_ == Goal::load;
    work_left_ -=
        (loads ? work_of_reading : work_of_moving) + static_cast<int64_t>(due->packed.size());
    const StoredRef stored = loads ? StoredRef() : values_.store(*due);
    has_failed_ = loads ? !values_.storage()->try_load(due->packed.stored()) : !stored;
    if (has_failed_) break;
    BlockBytes packed = loads ? BlockBytes(due->packed.view()) : BlockBytes(stored);
    stream.stream().change().entries.change_form(block_ - 1, std::move(packed));
    has_changed = true;
  } while (work_left_ > 0);
  return has_changed;
}

void want_records(const Keyspace& keys, uint8_t db, uint16_t slot, uint64_t rank,
                  uint64_t bytes_max, WantedValues& wanted) {
  uint64_t bytes = 0;
  const auto want = [&](const Record& record) {
    bytes += want_listing(record.value, 0, bytes_max - bytes, wanted);
    return bytes < bytes_max;
  };
  for (; db < databases && bytes < bytes_max; ++db, slot = 0) {
    for (; slot < slots && bytes < bytes_max; slot = keys.next_used_slot(db, slot), rank = 0)
      keys.visit_slot(db, slot, rank, want);
  }
}

void make_room_between_keys(StoredValues* values, Keyspace* changing) {
  constexpr uint64_t step_bytes = 1u << 20;
  if (values == nullptr) return;
  values->changing_bytes = 0;
  values->gathered_bytes = 0;
  if (changing != nullptr) shrink_cache_for(changing->footprint().unstored, values->limits);
  if (values->cache.bytes() > values->limits.cache_bytes_max) values->trim();
  const uint64_t most = values->limits.unstored_bytes_max;
  if (changing == nullptr || changing->footprint().unstored <= most) return;
  ValueSweep sweep(*values, ValueSweep::Goal::store);
  ValueSweep::Outcome outcome = ValueSweep::Outcome::goes_on;
  while (outcome == ValueSweep::Outcome::goes_on && changing->footprint().unstored > most / 4 * 3)
    outcome = sweep.step(*changing, step_bytes);
  // Trying again before each command would only slow down those that make room.
  if (outcome == ValueSweep::Outcome::failed) values->limits.unstored_bytes_max = UINT64_MAX;
}

}  // namespace coterie::state
