// Searching a set of slots. A bitset has no search of its own, but its bytes show where 64 slots in a
// row are all the same.
#pragma once

#include <bitset>
#include <cstdint>
#include <cstring>

#include "coterie/server/state/format/slot.h"

namespace coterie::state {

// The first slot from `slot` on whose bit is `wanted`, or `slots` if there is none.
inline unsigned next_slot_with(bool wanted, const std::bitset<slots>& set, unsigned slot) {
  static_assert(sizeof set * 8 == slots);
  const auto* bytes = reinterpret_cast<const char*>(&set);
  while (slot < slots && set[slot] != wanted) {
    uint64_t word = 0;
    std::memcpy(&word, bytes + slot / 64 * sizeof word, sizeof word);
    slot = word == (wanted ? 0 : UINT64_MAX) ? slot / 64 * 64 + 64 : slot + 1;
  }
  return slot;
}

}  // namespace coterie::state
