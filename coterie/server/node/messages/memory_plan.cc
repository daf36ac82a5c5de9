// See memory_plan.h.
#include "coterie/server/node/messages/memory_plan.h"

#include <algorithm>

#include "coterie/base/entry.h"
#include "coterie/base/features.h"
#include "coterie/server/state/data/memory_limits.h"

namespace coterie::node {

uint64_t NodeCeiling::bytes() const {
  if (percent == 0) return cautious;
  return cautious / 100 * percent + cautious % 100 * percent / 100;
}

MemoryPlan plan_memory(uint64_t limit_bytes) {
  constexpr uint64_t program_bytes = 64u << 20;  // code, stacks, the allocator's own tables
  constexpr uint64_t usual_buffers_bytes = 168u << 20;
  constexpr uint64_t buffers_bytes_max = uint64_t{6} << 30;
  const uint64_t usable = limit_bytes - std::min(program_bytes, limit_bytes / 3);
  const uint64_t buffers = std::min(usable / 2, buffers_bytes_max);
  const uint64_t cautious = (usable - buffers) / 5 * 2;
  // What is left is for the error of the estimate, for fragmentation and for the buffers.
  const uint64_t left = std::clamp(usable / 8 + usual_buffers_bytes, usable / 5, usable / 5 * 2);
  const NodeCeiling announced{
      cautious, static_cast<uint16_t>((usable - left) / std::max<uint64_t>(cautious / 100, 1))};
  return {.announced = announced,
          .ceiling = announced.bytes(),
          // A request is in memory several times on its way to the state.
          .request = state::nominal_working_bytes(cautious),
          .log = usable / 32,
          .clients = usable / 6,
          .input = usable / 16};
}

uint64_t limit_beside_program(uint64_t limit_bytes, uint64_t program_bytes) {
  if (program_bytes <= limit_bytes / 3) return limit_bytes;
  return (limit_bytes - std::min(limit_bytes, program_bytes)) / 2 * 3;
}

}  // namespace coterie::node
