// Which keys may have changed since a snapshot, so that the next one can leave the others out
// (docs/decisions/0092-increments.md). A bit stands for all keys whose hashes begin alike, so deleted keys
// take no memory, and marking too much does no harm. Nothing that is replicated depends on it.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/server/state/values/footprint.h"

namespace coterie::state {

// A set of the 2^bits equal ranges of places (RecordTraits::place).
class PlaceRanges {
 public:
  static constexpr unsigned bits_max = 28;

  explicit PlaceRanges(unsigned bits = 0) : bits_(bits) {}

  unsigned bits() const { return bits_; }
  uint64_t ranges() const { return uint64_t{1} << bits_; }
  uint64_t range_of(uint64_t place) const { return place >> (32 - bits_); }
  bool has(uint64_t range) const {
    return range / 64 < words_.size() && ((words_[range / 64] >> (range % 64)) & 1) != 0;
  }
  bool covers(uint64_t place) const { return has(range_of(place)); }
  uint64_t first_in(uint64_t begin, uint64_t end) const;  // `end`: there is none

  void reserve() { words_.resize((ranges() + 63) / 64); }
  void add(uint64_t range);
  void add(const PlaceRanges& other);  // REQUIRES: it has the same bits

 private:
  unsigned bits_;
  std::vector<uint64_t> words_;
};

// All copies of a keyspace share one.
class ChangedKeys {
 public:
  ChangedKeys() = default;
  // Begins with a keyspace of that size, as the snapshot at `since` holds it.
  ChangedKeys(Index since, uint64_t keys, Footprint bytes);

  Index since() const { return since_; }  // 0: nothing is known
  const PlaceRanges& places() const { return places_; }
  // `old`: of the record that changes, if there is one. REQUIRES: !places().covers(place)
  void add(uint64_t place, Footprint old);
  // An estimate, of the bytes that it began with. `left_out`: of changed records that do not count.
  double unchanged_share(Footprint left_out = {}) const;

 private:
  Index since_;
  PlaceRanges places_;
  uint64_t first_bytes_ = 0, changed_bytes_ = 0, changed_ranges_ = 0;
};

}  // namespace coterie::state
