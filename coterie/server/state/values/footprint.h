// The two estimates of what data take. Both depend on the content alone, and both are format
// (docs/formats/estimate.md). Sums keep both, so nothing is counted anew when the feature level rises.
#pragma once

#include <cstdint>

#include "coterie/base/features.h"

namespace coterie::state {

// Differences are modulo 2^64.
struct Footprint {
  // The text, with an allowance for each element. It measures work, replies and snapshots.
  uint64_t nominal = 0;
  uint64_t heap = 0;      // what the allocator hands out
  uint64_t storable = 0;  // the part of `heap` that can leave memory (stored_value.h)
  // The part of that which has not. Unlike the rest it differs between nodes, so no reply may depend on it.
  uint64_t unstored = 0;
  // The part of `storable` that counts only from level 18 on: hashes with deadlines, and large collections.
  uint64_t lately_storable = 0;
  // What this node spends on knowing the blocks of collections that it could also store whole.
  uint64_t directory = 0;
  // What vector sets keep beside their elements. It is not in `heap`, because it counts only from level 19 on.
  uint64_t derived = 0;

  // What the limits of memory go by.
  uint64_t at(uint16_t feature_level) const {
    return predates(feature_level, Old::true_estimate) ? nominal : heap_at(feature_level);
  }
  uint64_t heap_at(uint16_t feature_level) const {
    return heap + (level_has(feature_level, Feature::charged_indexing) ? derived : 0);
  }
  uint64_t storable_at(uint16_t feature_level) const {
    return predates(feature_level, Old::cold_field_deadlines) ? storable - lately_storable
                                                              : storable;
  }

  Footprint operator+(Footprint other) const {
    return {nominal + other.nominal,
            heap + other.heap,
            storable + other.storable,
            unstored + other.unstored,
            lately_storable + other.lately_storable,
            directory + other.directory,
            derived + other.derived};
  }
  Footprint operator-(Footprint other) const {
    return {nominal - other.nominal,
            heap - other.heap,
            storable - other.storable,
            unstored - other.unstored,
            lately_storable - other.lately_storable,
            directory - other.directory,
            derived - other.derived};
  }
  Footprint& operator+=(Footprint other) { return *this = *this + other; }
  Footprint& operator-=(Footprint other) { return *this = *this - other; }
  bool operator==(const Footprint& other) const {
    return nominal == other.nominal && heap == other.heap;
  }
  bool is_zero() const {
    return (nominal | heap | storable | unstored | lately_storable | directory | derived) == 0;
  }
};

}  // namespace coterie::state
