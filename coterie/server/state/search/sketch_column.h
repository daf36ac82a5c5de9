// The sketches of one vector field, side by side in memory. A search of most documents reads these copies,
// because memory delivers them twice as fast as the scattered documents.
#pragma once

#include <cstdint>
#include <string_view>

#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/search/document.h"

namespace coterie::state::search {

// For a run of document ids. Each mask has a bit for each of them.
struct SketchBlock {
  static constexpr uint32_t ids = 32;

  uint32_t with_any() const { return with_one | with_several; }
  // Both return those of `among` that may be so near. The first takes a probe for outlines, and has the sketches of
  // its result fetched into the processor's cache.
  uint32_t possibly_within_by_outlines(const Probe& outline, double distance, uint32_t among) const;
  uint32_t possibly_within(const Probe& probe, double distance, uint32_t among) const;

  uint32_t first_id = 0;
  uint32_t with_one = 0, with_several = 0;  // by how many vectors the field has
  Bytes sketches, outlines;                 // of those with one
};

struct SketchBlockTraits {
  using Element = SketchBlock;
  using Probe = uint32_t;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 63;
  static Probe probe(const SketchBlock& block) { return block.first_id; }
  static uint64_t place(Probe id) { return id; }
};
using SketchColumn = CowTree<SketchBlockTraits>;

// `document`: nullptr removes it.
void set_sketches(SketchColumn& column, const Schema& schema, uint16_t field, uint32_t id,
                  const Document* document);

}  // namespace coterie::state::search
