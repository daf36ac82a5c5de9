// See segment.h.
#include "coterie/course/algorithms/link/segment.h"

#include <array>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"

namespace coterie::link {

uint32_t checksum_of(const Segment& segment, uint64_t stream) {
  COTERIE_ASSERT(segment.beyond.size() <= ranges_max);
  std::array<char, 8 * (4 + 2 * ranges_max)> bytes;
  size_t size = 0;
  const auto add = [&](uint64_t value) {
    store_le(bytes.data() + size, value);
    size += 8;
  };
  for (const uint64_t value : {stream, segment.sequence, segment.arrived, segment.accepts})
    add(value);
  for (const Range& range : segment.beyond) add(range.first), add(range.last);
  return crc32c(segment.payload.view(), crc32c({bytes.data(), size}));
}

}  // namespace coterie::link
