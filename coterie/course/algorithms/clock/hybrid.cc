// See hybrid.h.
#include "coterie/course/algorithms/clock/hybrid.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::clock {

namespace {
// The first stamp of a millisecond.
HybridStamp start_of(WallTime wall) {
  const int64_t latest_ms = (int64_t{1} << (64 - HybridStamp::counter_bits)) - 1;  // in year 10889
  const auto ms = static_cast<uint64_t>(std::clamp<int64_t>(wall.ms, 0, latest_ms));
  return {ms << HybridStamp::counter_bits};
}
}  // namespace

// Figure 5 tells four cases apart, to set the count to 0 or to raise the right one. With both parts
// in one number they are one: the least that is later than all stamps seen and not before the wall
// clock.
HybridStamp HybridClock::tick(WallTime wall) {
  COTERIE_ASSERT(last_.bits < UINT64_MAX);  // the end of the year 10889
  last_ = std::max(HybridStamp{last_.bits + 1}, start_of(wall));
  return last_;
}

Result<HybridStamp> HybridClock::receive(Stamp sent, WallTime wall) {
  const int64_t ahead_ms = sent.wall().ms - start_of(wall).wall().ms;
  if (ahead_ms > ahead_max_.ms()) {
    COTERIE_COVERAGE_MARK("hybrid clock refuses a stamp from too far ahead");
    return fail(
        Fault::refused,
        fmt::format("the message's stamp is {} ms ahead of this node's clock, and at most {} "
                    "ms are allowed: set the clocks of both nodes right",
                    ahead_ms, ahead_max_.ms()));
  }
  last_ = std::max(last_, sent);
  return tick(wall);
}

}  // namespace coterie::clock
