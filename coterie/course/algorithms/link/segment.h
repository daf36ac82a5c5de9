// The segments that the two ends of a link exchange: perhaps a message with its number, and always
// an acknowledgement of what has arrived from the other side.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "coterie/base/payload.h"

namespace coterie::link {

// Messages by number, both ends included.
struct Range {
  uint64_t first = 0;
  uint64_t last = 0;

  bool operator==(const Range&) const = default;
};
inline constexpr size_t ranges_max = 3;

struct Segment {
  uint64_t sequence = 0;  // of the message, from 1; 0: an acknowledgement alone
  Payload payload = {};
  uint64_t arrived = 0;  // all messages up to this one have: the cumulative acknowledgement
  // And these beyond it, the selective one, the range of the newest arrival first (RFC 2018,
  // section 4). An older range is told again with the next arrivals, so that a lost acknowledgement
  // costs little.
  std::vector<Range> beyond = {};
  uint64_t accepts = 0;  // numbers up to this one find room with the receiver: its window
  uint32_t checksum = 0;
};

// CRC32C over all other fields and the stream's number, which is not sent: a segment that was
// changed on its way, or is left over from an earlier stream, does not fit and counts as lost.
// REQUIRES: beyond.size() <= ranges_max
uint32_t checksum_of(const Segment& segment, uint64_t stream);

}  // namespace coterie::link
