// See lamport.h.
#include "coterie/course/algorithms/clock/lamport.h"

#include <algorithm>

#include "coterie/base/assert.h"

namespace coterie::clock {

LamportStamp LamportClock::tick() {
  COTERIE_ASSERT(time_ < UINT64_MAX);  // counting cannot get there; only an invented stamp can
  time_ += 1;
  return last();
}

LamportStamp LamportClock::receive(Stamp sent) {
  time_ = std::max(time_, sent.time);
  return tick();
}

}  // namespace coterie::clock
