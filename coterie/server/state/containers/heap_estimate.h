// What the containers take of the heap, as a function of their content alone. The estimate of memory is
// built from these, so every number here is format (docs/formats/estimate.md).
#pragma once

#include <cstdint>

#include "coterie/server/state/containers/size_class.h"

namespace coterie::state::estimate {

// Of one allocation. jemalloc puts a page beside a large one, which its own figures leave out.
constexpr uint64_t piece_bytes(uint64_t size) {
  const uint64_t rounded = size_class(size);
  return rounded < 16'384 ? rounded : rounded + 4'096;
}

// What a Bytes of this size takes beside its own 16 bytes.
constexpr uint64_t slab_bytes(uint64_t size) {
  return size <= 15 ? 0 : piece_bytes(size + (size < 4'096 ? 8 : 26));
}

// The nodes of a CowTree.
struct Tree {
  uint64_t element_bytes;  // with its place
  uint64_t leaf_max;
  // Leaves have spare room: none if they were filled in order, and most after random removals.
  uint64_t percent = 122;

  constexpr uint64_t bytes(uint64_t elements) const {
    constexpr uint64_t header_bytes = 16, root_bytes = 1'792;
    if (elements == 0) return 0;
    if (elements <= leaf_max) return size_class(header_bytes + elements * element_bytes);
    return root_bytes + leaf_max * element_bytes / 4 + elements * element_bytes * percent / 100;
  }
  // Of several trees, among which the elements are taken to be spread evenly.
  constexpr uint64_t bytes(uint64_t elements, uint64_t trees) const {
    if (trees == 0) return 0;
    const uint64_t each = elements / trees, larger = elements % trees;
    return larger * bytes(each + 1) + (trees - larger) * bytes(each);
  }
};

// Sums over the texts of a large collection. Texts above `packed_bytes_max` cannot be packed.
struct TextSums {
  uint64_t bytes = 0;
  uint64_t slabs = 0;  // their slab_bytes()
  uint64_t too_long = 0;

  void operator+=(const TextSums& more) {
    bytes += more.bytes, slabs += more.slabs, too_long += more.too_long;
  }
  void operator-=(const TextSums& less) {
    bytes -= less.bytes, slabs -= less.slabs, too_long -= less.too_long;
  }
};
template <uint64_t packed_bytes_max = 0>
struct Texts : TextSums {
  void add(uint64_t size) {
    bytes += size;
    slabs += slab_bytes(size);
    too_long += size > packed_bytes_max ? 1 : 0;
  }
  void remove(uint64_t size) {
    bytes -= size;
    slabs -= slab_bytes(size);
    too_long -= size > packed_bytes_max ? 1 : 0;
  }
};

// For a collection that may have either form. A packed one does not keep Texts::slabs.
constexpr uint64_t average_slab_bytes(uint64_t texts, uint64_t bytes) {
  return texts * slab_bytes(bytes / texts);
}

}  // namespace coterie::state::estimate
