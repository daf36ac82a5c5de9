// Turns the memory that a process takes into a pressure. The marks lie in the headroom, which is what
// the limit leaves above the ceiling of the data: `high` begins when half of it is taken, and
// `critical` at three quarters. The last quarter is for what happens between two measurements.
#pragma once

#include <cstdint>

#include "coterie/server/node/messages/memory_pressure.h"

namespace coterie::node {

class PressureGauge {
 public:
  explicit PressureGauge(uint64_t limit_bytes);

  // A pressure ends one notch below its mark, so that it does not flutter.
  MemoryPressure observe(uint64_t taken_bytes);
  MemoryPressure pressure() const { return pressure_; }

  uint64_t limit() const { return limit_; }
  uint64_t ceiling() const { return limit_ - headroom_; }
  uint64_t high_mark() const { return limit_ - headroom_ / 2; }
  uint64_t critical_mark() const { return limit_ - headroom_ / 4; }
  // The least amount of memory that is worth acting for.
  uint64_t notch() const { return headroom_ / 16; }

 private:
  uint64_t limit_;
  uint64_t headroom_;
  MemoryPressure pressure_ = MemoryPressure::none;
};

}  // namespace coterie::node
