// See timeouts.h.
#include "coterie/course/algorithms/detect/timeouts.h"

#include <algorithm>

namespace coterie::detect {

Instant EventuallyPerfect::trusted_until(const Heard& heard) {
  if (heard.was_suspected) {
    mistakes += 1;
    timeout = std::max(timeout, std::min(timeout + growth, timeout_max));
  }
  return heard.at + timeout;
}

}  // namespace coterie::detect
