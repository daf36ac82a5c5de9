// Where a large value is cut into blocks, for tiering (values/blocks.h) and for the increments of snapshots
// (snapshot/saved_blocks.h). The elements decide, so a change leaves the blocks behind it as they were
// (content-defined chunking: Muthitacharoen, Chen & Mazières 2001, "A Low-bandwidth Network File System").
#pragma once

#include <cstdint>
#include <string_view>

#include "coterie/base/digest.h"

namespace coterie::state {

// Whether an element ends the block that has `block_bytes` with it. `name` is what identifies the element. A block
// has half the usual size at least, and from there on each byte is equally likely to end it.
// REQUIRES: usual_bytes >= 2
inline bool element_ends_block(std::string_view name, uint64_t element_bytes, uint64_t block_bytes,
                               uint64_t usual_bytes) {
  constexpr uint64_t seed = 117;
  const uint64_t half = usual_bytes / 2;
  return block_bytes >= 3 * usual_bytes ||
         (block_bytes >= half && hash_of(name, seed) % half < element_bytes);
}

}  // namespace coterie::state
