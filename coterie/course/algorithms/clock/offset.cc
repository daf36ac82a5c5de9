// See offset.h.
#include "coterie/course/algorithms/clock/offset.h"

#include <algorithm>

namespace coterie::clock {

Result<OffsetEstimate> estimate_offset(const ClockReadings& readings) {
  const Duration there = readings.answered - readings.heard;
  const Duration delay = readings.received - readings.asked - there;
  // While an answer was long in the making, a fast clock there may gain more than the way took.
  const Duration gain_max = there / 1'000;
  if (there < Duration{} || delay + gain_max < Duration{})
    return fail(Fault::invalid, "time ran backwards between the readings of two clocks");
  // Both differences contain the offset; the time under way is in one with +, in the other with -.
  const Duration to = readings.heard - readings.asked;
  const Duration from = readings.answered - readings.received;
  const Duration under_way = std::max(delay, Duration{});
  return OffsetEstimate{to + (from - to) / 2, under_way, (under_way + nanoseconds(1)) / 2};
}

void OffsetFilter::add(const ClockReadings& readings) {
  const auto estimate = estimate_offset(readings);
  if (!estimate) return;
  samples_[count_ % kept] = {*estimate, readings.asked};
  count_ += 1;
}

std::optional<OffsetEstimate> OffsetFilter::best(Instant now) const {
  std::optional<OffsetEstimate> best;
  for (size_t back = 1; back <= std::min(count_, kept); ++back) {
    const Sample& sample = samples_[(count_ - back) % kept];
    const int64_t age_us = (std::max<int64_t>(0, (now - sample.asked).ns) + 999) / 1'000;
    OffsetEstimate estimate = sample.estimate;
    estimate.error = estimate.error + nanoseconds((age_us * drift_ppm_ + 999) / 1'000);
    if (!best || estimate.error < best->error) best = estimate;
  }
  return best;
}

}  // namespace coterie::clock
