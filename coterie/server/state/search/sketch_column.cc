// See sketch_column.h.
#include "coterie/server/state/search/sketch_column.h"

#include <algorithm>
#include <bit>

namespace coterie::state::search {

uint32_t SketchBlock::possibly_within(const Probe& probe, double distance) const {
  const uint32_t by_rank = probe.possibly_within(sketches.view(), distance);
  uint32_t found = with_several, left = with_one;
  for (uint32_t ranks = by_rank; ranks != 0; ranks >>= 1, left &= left - 1)
    found |= (ranks & 1) << std::countr_zero(left);
  return found;
}

void set_sketches(SketchColumn& column, size_t dimensions, uint32_t id, std::string_view sketches) {
  const uint32_t first_id = id - id % SketchBlock::ids, bit = 1u << (id - first_id);
  SketchBlock& block = *column.find_or_insert(first_id, first_id).first;
  block.first_id = first_id;
  const size_t each = sketch_bytes(dimensions);
  const size_t at = each * static_cast<size_t>(std::popcount(block.with_one & (bit - 1)));
  const bool had_one = (block.with_one & bit) != 0,
             has_one = sketches.size() == sizeof(uint32_t) + each;
  const std::string_view sketch = has_one ? sketches.substr(sizeof(uint32_t)) : "";
  if (had_one && has_one) {
    std::ranges::copy(sketch, block.sketches.mutable_data() + at);
  } else if (at == block.sketches.size()) {
    if (has_one) block.sketches.append(sketch);
  } else {
    block.sketches = Bytes(block.sketches.text().replace(at, had_one ? each : 0, sketch));
  }
  block.with_one = (block.with_one & ~bit) | (has_one ? bit : 0);
  block.with_several = (block.with_several & ~bit) | (has_one || sketches.empty() ? 0 : bit);
  if (block.with_any() == 0) column.erase(first_id);
}

}  // namespace coterie::state::search
