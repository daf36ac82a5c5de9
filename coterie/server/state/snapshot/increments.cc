// See increments.h.
#include "coterie/server/state/snapshot/increments.h"

#include <algorithm>

namespace coterie::state {

namespace {
// A byte passes over so many ranges, and adds the next one unless it is this.
constexpr uint64_t gap_without_range = 255;
}  // namespace

std::string_view key_of_frame(snapshot::FrameKind kind, snapshot::FrameReader& in) {
  const bool has_elements = kind != snapshot::FrameKind::stored_record;
  in.get<uint8_t>();                    // the database
  if (has_elements) in.get<uint8_t>();  // the type
  in.get<uint64_t>();                   // the revision
  in.get<int64_t>();                    // the deadline
  if (has_elements) in.get<uint64_t>();
  return in.get_bytes();
}

bool IncrementWriter::write_next(const Keyspace& keys, snapshot::FrameWriter& frame) {
  const PlaceRanges& places = changes_.places();
  if (next_range_ == 0) {
    frame.begin(snapshot::FrameKind::increment);
    frame.put(changes_.since().value);
    frame.put(static_cast<uint8_t>(places.bits()));
    frame.put(keys.records());
    frame.put(keys.footprint().nominal);
    frame.end();
  }
  frame.begin(snapshot::FrameKind::changed_ranges);
  while (next_range_ < places.ranges() &&
         frame.frame_bytes() < snapshot::FrameWriter::tail_bytes_least) {
    const uint64_t gap =
        places.first_in(next_range_, next_range_ + gap_without_range) - next_range_;
    frame.put(static_cast<uint8_t>(gap));
    next_range_ += std::min(gap + 1, gap_without_range);
  }
  frame.end();
  return next_range_ < places.ranges();
}

bool SnapshotParts::read_older_header(snapshot::FrameReader& in, Index first) {
  const auto version = in.get<uint32_t>();
  oldest_ = Index(in.get<uint64_t>());
  return version <= snapshot::format_version && oldest_ >= std::exchange(awaited_, {}) &&
         oldest_ < first;
}

bool SnapshotParts::read_increment(snapshot::FrameReader& in) {
  if (std::exchange(since_, Index(in.get<uint64_t>()))) return false;
  own_ = PlaceRanges(in.get<uint8_t>());
  next_range_ = 0;
  const std::pair<uint64_t, uint64_t> sums{in.get<uint64_t>(), in.get<uint64_t>()};
  if (is_in_first()) keys_and_bytes_ = sums;
  return since_ && own_.bits() <= PlaceRanges::bits_max;
}

bool SnapshotParts::read_ranges(snapshot::FrameReader& in) {
  while (since_ && !in.at_end()) {
    const uint64_t gap = in.get<uint8_t>();
    next_range_ += gap;
    if (gap == gap_without_range) continue;
    if (next_range_ >= own_.ranges()) return false;
    own_.add(next_range_++);
  }
  return in.at_end();
}

bool SnapshotParts::counts(snapshot::FrameKind kind, snapshot::FrameReader in, size_t bytes) {
  using enum snapshot::FrameKind;
  if (kind == saved_index) return key_bytes_ += bytes, true;
  if (kind == record || kind == timed_hash || kind == stored_record || kind == record_by_trees) {
    key_counts_ = is_in_first() || !is_replaced(key_of_frame(kind, in));
  } else if (kind != elements && kind != stored_blocks && kind != named_leaves &&
             kind != leaf_elements) {
    return is_in_first() || kind == increment || kind == changed_ranges || kind == end;
  }
  if (key_counts_) key_bytes_ += bytes;
  return key_counts_;
}

bool SnapshotParts::is_replaced(std::string_view key) const {
  const uint64_t place = RecordTraits::place({key});
  return std::ranges::any_of(newer_, [&](const auto& one) { return one.second.covers(place); });
}

void SnapshotParts::end_part() {
  awaited_ = std::exchange(since_, {});
  if (!awaited_) return;
  newer_.try_emplace(own_.bits(), own_.bits()).first->second.add(own_);
  own_ = PlaceRanges();
}

bool SnapshotParts::add_up_to(const Keyspace& keys) const {
  return !keys_and_bytes_ || keys_and_bytes_ == std::pair(keys.records(), keys.footprint().nominal);
}

}  // namespace coterie::state
