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
  uint32_t possibly_within(const Probe& probe, double distance) const;

  uint32_t first_id = 0;
  uint32_t with_one = 0, with_several = 0;  // by how many vectors the field has
  Bytes sketches;                           // of those with one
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

// `sketches`: as Document::sketches() returns them. If they are empty, the document is removed.
void set_sketches(SketchColumn& column, size_t dimensions, uint32_t id, std::string_view sketches);

}  // namespace coterie::state::search
