// Estimates the offset of another node's clock (Cristian's algorithm): ask it for its time, and
// note when the question left and when the answer came. The clock was read somewhere between the
// two; the middle is the best guess, and it is wrong by half of the time under way at the most. It
// is wrong by exactly half of what one way took longer than the other, which no number of questions
// can show. So a quick answer says more than a slow one, and a new one more than an old, as clocks
// drift: of the last eight that with the least error counts.
//
// Cristian 1989, "Probabilistic Clock Synchronization"; Mills et al. 2010, RFC 5905, sections 8
// (offset and delay) and 10 (the clock filter, which goes by the delay alone).
// Assumes: a node that does not lie, and clocks that drift apart by `drift_ppm` at most.
// Guarantees: the true offset is within `error` of the estimate. Cost: two messages, one round
// trip.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "coterie/base/result.h"
#include "coterie/base/time.h"

namespace coterie::clock {

// The four readings of a question and its answer. Best taken from a monotonic clock here, which
// does not step in between, and from whatever clock is asked for there: Instant{wall.ms *
// 1'000'000} for wall time, whose last millisecond then adds to the error.
struct ClockReadings {
  Instant asked;     // here, when the question left
  Instant heard;     // there, when it arrived
  Instant answered;  // there, when the answer left
  Instant received;  // here, when it arrived
};

struct OffsetEstimate {
  Duration offset;  // clock there - clock here
  Duration delay;   // under way, both ways together
  Duration error;   // the true offset is at most this far from `offset`
};

// Refused when time ran backwards between the readings: a clock was set, or they belong to
// different questions.
Result<OffsetEstimate> estimate_offset(const ClockReadings& readings);

// Keeps the last eight estimates of one other clock.
class OffsetFilter {
 public:
  static constexpr size_t kept = 8;

  // RFC 5905 allows 15 ppm; crystals in servers are mostly within 50.
  explicit OffsetFilter(int64_t drift_ppm = 15) : drift_ppm_(drift_ppm) {}

  // Readings that estimate_offset() refuses are passed over.
  void add(const ClockReadings& readings);

  // The one with the least error by now, the newest of several: half of its delay, and what the
  // clocks may have drifted since. None before the first add().
  std::optional<OffsetEstimate> best(Instant now) const;

 private:
  struct Sample {
    OffsetEstimate estimate;
    Instant asked;
  };

  int64_t drift_ppm_;
  std::array<Sample, kept> samples_;  // the newest is at (count_ - 1) % kept
  size_t count_ = 0;
};

}  // namespace coterie::clock
