// See jump_hash.h.
#include "coterie/course/algorithms/placement/jump_hash.h"

#include "coterie/base/assert.h"

namespace coterie::placement {

uint32_t jump_hash(uint64_t hash, uint32_t buckets) {
  COTERIE_ASSERT(buckets > 0);
  constexpr uint64_t multiplier = 2862933555777941757ULL;  // of the paper's generator
  uint32_t bucket = 0;
  for (uint64_t state = hash;;) {
    state = state * multiplier + 1;
    // The key stays up to n buckets with probability (bucket + 1) / n: invert that.
    const double next = (bucket + 1.0) * (0x1p31 / static_cast<double>((state >> 33) + 1));
    if (next >= buckets) return bucket;
    bucket = static_cast<uint32_t>(next);
  }
}

}  // namespace coterie::placement
