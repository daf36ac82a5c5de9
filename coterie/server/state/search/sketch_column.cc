// See sketch_column.h.
#include "coterie/server/state/search/sketch_column.h"

#include <algorithm>
#include <bit>

namespace coterie::state::search {

namespace {

// Puts `bytes` in place of what the document of that rank had. Each may be empty.
void set_at_rank(Bytes& all, size_t rank, size_t old_size, std::string_view bytes) {
  const size_t at = rank * std::max(old_size, bytes.size());
  if (old_size == bytes.size()) {
    if (old_size > 0) std::ranges::copy(bytes, all.mutable_data() + at);
  } else if (at == all.size()) {
    all.append(bytes);
  } else {
    all = Bytes(all.text().replace(at, old_size, bytes));
  }
}

// `narrowed` takes and returns a bit for each rank among the documents with one vector.
template <class Narrowed>
uint32_t narrowed_by_ranks(const SketchBlock& block, uint32_t among, const Narrowed& narrowed) {
  if (block.with_one == UINT32_MAX) return narrowed(among);
  uint32_t ranks = 0, found = block.with_several & among, rank = 0;
  for (uint32_t left = block.with_one; left != 0; left &= left - 1, ++rank)
    ranks |= (among >> std::countr_zero(left) & 1) << rank;
  ranks = narrowed(ranks);
  for (uint32_t left = block.with_one; ranks != 0; ranks >>= 1, left &= left - 1)
    found |= (ranks & 1) << std::countr_zero(left);
  return found;
}

}  // namespace

uint32_t SketchBlock::possibly_within_by_outlines(const Probe& outline, double distance,
                                                  uint32_t among) const {
  return narrowed_by_ranks(*this, among, [&](uint32_t ranks) {
    ranks = outline.possibly_within(outlines.view(), distance, ranks);
    for (uint32_t left = ranks; left != 0; left &= left - 1) {
      const size_t each = sketches.size() / static_cast<size_t>(std::popcount(with_one));
      const char* sketch = &sketches.view()[static_cast<size_t>(std::countr_zero(left)) * each];
      for (size_t at = 0; at < each; at += 64) __builtin_prefetch(sketch + at, 0, 2);
    }
    return ranks;
  });
}

uint32_t SketchBlock::possibly_within(const Probe& probe, double distance, uint32_t among) const {
  return narrowed_by_ranks(*this, among, [&](uint32_t ranks) {
    return probe.possibly_within(sketches.view(), distance, ranks);
  });
}

void set_sketches(SketchColumn& column, const Schema& schema, uint16_t field, uint32_t id,
                  const Document* document) {
  const uint32_t first_id = id - id % SketchBlock::ids, bit = 1u << (id - first_id);
  SketchBlock& block = *column.find_or_insert(first_id, first_id).first;
  block.first_id = first_id;
  const Field& own = schema.fields[field];
  const std::string_view sketches = document != nullptr ? document->sketches(field) : "";
  const size_t each = sketch_bytes(own.dimensions);
  const auto rank = static_cast<size_t>(std::popcount(block.with_one & (bit - 1)));
  const bool had_one = (block.with_one & bit) != 0,
             has_one = sketches.size() == sizeof(uint32_t) + each;
  set_at_rank(block.sketches, rank, had_one ? each : 0,
              has_one ? sketches.substr(sizeof(uint32_t)) : "");
  if (own.dimensions >= outlined_dimensions_least) {
    const OutlineSketch outline =
        has_one ? outline_of_sketch(sketches.substr(sizeof(uint32_t))) : OutlineSketch();
    set_at_rank(block.outlines, rank, had_one ? outline.size() : 0,
                {outline.data(), has_one ? outline.size() : 0});
  }
  block.with_one = (block.with_one & ~bit) | (has_one ? bit : 0);
  block.with_several = (block.with_several & ~bit) | (has_one || sketches.empty() ? 0 : bit);
  if (block.with_any() == 0) column.erase(first_id);
}

}  // namespace coterie::state::search
