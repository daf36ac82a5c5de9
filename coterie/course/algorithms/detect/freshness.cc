// See freshness.h.
#include "coterie/course/algorithms/detect/freshness.h"

#include <cmath>

namespace coterie::detect {

Instant NfdE::trusted_until(const Heard& heard) {
  const auto sequence = static_cast<int64_t>(heard.sequence);
  const Instant shifted = heard.at - options_.interval * sequence;
  if (!heard.previous) {
    recent_.clear();
    origin_ = shifted;
  }
  recent_.add((shifted - origin_).ns);
  const Instant expected = origin_ + Duration{static_cast<int64_t>(std::floor(recent_.mean()))} +
                           options_.interval * (sequence + 1);
  return expected + options_.alpha;
}

}  // namespace coterie::detect
