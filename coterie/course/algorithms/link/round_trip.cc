// See round_trip.h.
#include "coterie/course/algorithms/link/round_trip.h"

#include <algorithm>

namespace coterie::link {

namespace {

// The margin when all answers take the same time: RFC 6298 calls it the clock's granularity.
constexpr Duration margin_min = milliseconds(1);

Duration distance(Duration a, Duration b) { return a > b ? a - b : b - a; }

}  // namespace

RoundTrip::RoundTrip(Duration first, Duration least, Duration most)
    : least_(least), most_(most), timeout_(first) {}

void RoundTrip::sample(Duration taken) {
  if (smoothed_.ns == 0) {
    smoothed_ = taken;
    variation_ = taken / 2;
  } else {
    variation_ = (variation_ * 3 + distance(smoothed_, taken)) / 4;
    smoothed_ = (smoothed_ * 7 + taken) / 8;
  }
  timeout_ = std::clamp(smoothed_ + std::max(margin_min, variation_ * 4), least_, most_);
}

void RoundTrip::back_off() { timeout_ = std::min(timeout_ * 2, most_); }

}  // namespace coterie::link
