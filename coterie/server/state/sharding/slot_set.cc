// See slot_set.h.
#include "coterie/server/state/sharding/slot_set.h"

#include <algorithm>

#include "coterie/server/state/format/slot_search.h"

namespace coterie::state {

namespace {

constexpr unsigned long_range_slots = 256;  // more are set quicker by shifting a whole set

}  // namespace

bool has_slot(std::span<const SlotRange> ranges, uint16_t slot) {
  return std::ranges::any_of(
      ranges, [&](const SlotRange& one) { return one.first <= slot && slot <= one.last; });
}

SlotSet slot_set_of(std::span<const SlotRange> ranges) {
  SlotSet set;
  for (const SlotRange& range : ranges) {
    const unsigned end = std::min<unsigned>(range.last + 1u, slots);
    if (range.first + long_range_slots < end) {
      set |= ~SlotSet() >> (slots - (end - range.first)) << range.first;
      continue;
    }
    for (unsigned slot = range.first; slot < end; ++slot) set[slot] = true;
  }
  return set;
}

SlotRanges ranges_of(const SlotSet& set) {
  SlotRanges ranges;
  for (unsigned first = next_slot_with(true, set, 0); first < slots;) {
    const unsigned end = next_slot_with(false, set, first);
    ranges.push_back({static_cast<uint16_t>(first), static_cast<uint16_t>(end - 1)});
    first = next_slot_with(true, set, end);
  }
  return ranges;
}

std::optional<uint16_t> next_slot_in(const SlotSet& set, unsigned from) {
  const unsigned slot = next_slot_with(true, set, from);
  return slot < slots ? std::optional(static_cast<uint16_t>(slot)) : std::nullopt;
}

std::string slot_ranges_text(std::span<const SlotRange> ranges) {
  std::string text;
  for (const SlotRange& range : ranges) {
    text += (text.empty() ? "" : ",") + std::to_string(range.first);
    if (range.last != range.first) text += "-" + std::to_string(range.last);
  }
  return text;
}

}  // namespace coterie::state
