// See pressure_gauge.h.
#include "coterie/server/node/memory/pressure_gauge.h"

#include "coterie/server/node/replica/memory_ceiling.h"

namespace coterie::node {

PressureGauge::PressureGauge(uint64_t limit_bytes)
    : limit_(limit_bytes), headroom_(limit_bytes - plan_memory(limit_bytes).ceiling) {}

MemoryPressure PressureGauge::observe(uint64_t taken_bytes) {
  using enum MemoryPressure;
  const auto reaches = [&](MemoryPressure level, uint64_t mark) {
    return taken_bytes + (pressure_ >= level ? notch() : 0) >= mark;
  };
  if (reaches(critical, critical_mark())) return pressure_ = critical;
  return pressure_ = reaches(high, high_mark()) ? high : none;
}

}  // namespace coterie::node
