// Allocators round a request up to a size class. What may grow asks for the whole class, and so
// has the rest as room. The classes are jemalloc's: multiples of 16, four to each doubling
// (jemalloc(3), "Size classes"). Under another allocator they are merely steps of growth.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>

namespace coterie::state {

// The smallest class that holds `bytes`.
constexpr size_t size_class(size_t bytes) {
  const size_t spacing = std::max<size_t>(std::bit_floor(bytes) / 4, 16);
  return (bytes + spacing - 1) & ~(spacing - 1);
}

}  // namespace coterie::state
