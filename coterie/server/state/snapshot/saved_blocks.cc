// See saved_blocks.h.
#include "coterie/server/state/snapshot/saved_blocks.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state {

namespace {
constexpr uint64_t saved_blocks_least = 24;  // a smaller value is quickly written whole
constexpr uint64_t saved_elements_least = 8;
constexpr size_t named_tail_bytes_max = 4u << 20;  // hashing more would hold up a turn

// Zero: it has none.
ValueName name_of_block(std::string_view frame, std::string_view tail) {
  if (tail.size() > named_tail_bytes_max) return {};
  const ValueName name = name_of_content(frame);
  if (tail.empty()) return name;
  const ValueName of_tail = name_of_content(tail);
  return {name.high ^ of_tail.low, name.low ^ of_tail.high};
}
}  // namespace

// A large value is expected to have changed as much as it did the last time.
auto SavedBlocks::forecast(uint64_t key_bytes, const Keyspace& keys,
                           const ChangedKeys& changes) const -> Forecast {
  Footprint rewritten;
  double kept_bytes = 0;
  for (const auto& [key, blocks] : values) {
    if (!changes.places().covers(RecordTraits::place({key.second}))) continue;
    rewritten += blocks->footprint;
    key_bytes -= std::min(key_bytes, blocks->bytes);
    const Record* record = keys.find(key.first, KeyPlace(key.second), 0);
    if (record == nullptr) continue;
    const double left = static_cast<double>(record->footprint().nominal) /
                        static_cast<double>(blocks->footprint.nominal);
    kept_bytes += static_cast<double>(blocks->bytes) * std::min(left, 1.0) * blocks->kept_share;
  }
  const double unchanged_bytes =
      static_cast<double>(key_bytes) * changes.unchanged_share(rewritten);
  return {static_cast<uint64_t>(unchanged_bytes), static_cast<uint64_t>(kept_bytes)};
}

void BlockWriter::keep_to(const PlaceRanges& changed) {
  is_increment_ = true;
  for (const auto& one : older_.values) {
    if (!changed.covers(RecordTraits::place({one.first.second}))) saved_.values.insert(one);
  }
}

bool BlockWriter::is_for(const Value& value) const {
  return value.elements() >= saved_elements_least &&
         value.content_bytes() >= saved_blocks_least * block_bytes();
}

bool BlockWriter::begin(uint8_t db, const Record& record) {
  COTERIE_ASSERT(run_first_ == run_end_);  // the value before has all its references
  SavedBlocks::Key key(db, record.key());
  const auto older = older_.values.find(key);
  base_ = older != older_.values.end() ? older->second : nullptr;
  own_ = std::make_shared<ValueBlocks>();
  own_->footprint = record.footprint();
  saved_.values[std::move(key)] = own_;
  same_bytes_ = run_first_ = run_end_ = 0;
  return is_increment_ && base_ != nullptr;
}

// References only go forward, so that a loader reads the base once.
std::optional<uint32_t> BlockWriter::find_in_base(const ValueName& name) const {
  if (base_ == nullptr || name == ValueName()) return std::nullopt;
  if (run_end_ < base_->names.size() && base_->names[run_end_] == name) return run_end_;
  const auto found = base_->first_named.find(name.low);
  if (found == base_->first_named.end() || found->second < run_end_ ||
      base_->names[found->second] != name)
    return std::nullopt;
  return found->second;
}

bool BlockWriter::put(std::string_view frame, std::string_view tail, bool is_last,
                      PayloadBuilder& out) {
  COTERIE_ASSERT(own_ != nullptr && run_first_ <= run_end_);
  const ValueName name = name_of_block(frame, tail);
  own_->first_named.try_emplace(name.low, static_cast<uint32_t>(own_->names.size()));
  own_->names.push_back(name);
  own_->bytes += frame.size() + tail.size();
  const std::optional<uint32_t> number = find_in_base(name);
  if (number != run_end_) put_references(out);
  if (number) {
    COTERIE_ASSERT(*number >= run_end_ && base_->names[*number] == name);
    if (run_first_ == run_end_) run_first_ = *number;
    run_end_ = *number + 1;
    same_bytes_ += frame.size() + tail.size();
  }
  if (is_last) {
    put_references(out);
    if (is_increment_) kept_bytes_ += same_bytes_;
    if (base_ != nullptr)
      own_->kept_share = static_cast<double>(same_bytes_) /
                         static_cast<double>(std::min(own_->bytes, base_->bytes));
  }
  if (number && is_increment_) return false;
  out.append(frame);
  return true;
}

void BlockWriter::put_references(PayloadBuilder& out) {
  const uint32_t first = std::exchange(run_first_, run_end_);
  if (first == run_end_ || !is_increment_) return;
  COTERIE_COVERAGE_MARK("increment: it refers to blocks of its base");
  snapshot::FrameWriter frame(out);
  frame.begin(snapshot::FrameKind::kept_blocks);
  frame.put(first);
  frame.put(run_end_ - first);
  frame.end();
}

}  // namespace coterie::state
