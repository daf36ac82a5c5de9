// The id of an entry of a stream: milliseconds and a sequence number, written "1700000000000-3".
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <optional>

#include "coterie/base/digest.h"

namespace coterie::state {

struct StreamId {
  uint64_t ms = 0;
  uint64_t sequence = 0;

  auto operator<=>(const StreamId&) const = default;

  static constexpr StreamId highest() { return {UINT64_MAX, UINT64_MAX}; }
  // None: this is the highest, or the lowest.
  std::optional<StreamId> next() const {
    if (*this == highest()) return std::nullopt;
    return StreamId{sequence == UINT64_MAX ? ms + 1 : ms, sequence + 1};
  }
  std::optional<StreamId> previous() const {
    if (*this == StreamId{}) return std::nullopt;
    return StreamId{sequence == 0 ? ms - 1 : ms, sequence - 1};
  }
  void add_to(Digest& digest) const {
    digest.add(ms);
    digest.add(sequence);
  }
};

// Both ends are included; empty if `first` is above `last`.
struct StreamRange {
  StreamId first = {};
  StreamId last = StreamId::highest();

  static StreamRange after(StreamId id) {
    const auto next = id.next();
    return next ? StreamRange{*next} : StreamRange{id, {}};
  }
};

// For the traits of trees in the order of ids (cow_tree.h).
struct OrderedByStreamId {
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 63;  // 64 would spill into the next size class
  using Probe = StreamId;
  // Never falls as the id rises, and tells apart all ids that a clock gives.
  static uint64_t place(StreamId id) {
    constexpr unsigned sequence_bits = 20;
    if (id.ms >> (64 - sequence_bits) != 0) return UINT64_MAX;
    return id.ms << sequence_bits | std::min(id.sequence, (uint64_t{1} << sequence_bits) - 1);
  }
};

}  // namespace coterie::state
