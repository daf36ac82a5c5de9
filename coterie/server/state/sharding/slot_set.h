// A set of hash slots, and its short form as ranges.
#pragma once

#include <bitset>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "coterie/server/state/format/slot.h"

namespace coterie::state {

struct SlotRange {
  uint16_t first = 0;
  uint16_t last = 0;  // included

  bool operator==(const SlotRange&) const = default;
};
using SlotRanges = std::vector<SlotRange>;

using SlotSet = std::bitset<slots>;

bool has_slot(std::span<const SlotRange> ranges, uint16_t slot);
// What lies beyond the last slot is left out, so the ranges may come from anywhere.
SlotSet slot_set_of(std::span<const SlotRange> ranges);
// Ascending, and as few as possible.
SlotRanges ranges_of(const SlotSet& set);
// The first slot of the set that is not below `from`.
std::optional<uint16_t> next_slot_in(const SlotSet& set, unsigned from);
// "0-4095,9000"
std::string slot_ranges_text(std::span<const SlotRange> ranges);

}  // namespace coterie::state
