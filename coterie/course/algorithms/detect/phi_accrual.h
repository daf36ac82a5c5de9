// The phi accrual detector does not say yes or no but how surprising the silence has become: phi 1
// means that one wait in ten is that long, phi 8 one in a hundred million. Each user sets a
// threshold of its own, and the detector learns by itself what is usual on this path. See
// detector.h.
//
// Hayashibara, Defago, Yared & Katayama, "The phi Accrual Failure Detector", 2004. Assumes: the
// peer may crash, and the times between arrivals are normally distributed and do not change faster
// than the window follows. Only then is the chance of a mistake at each heartbeat about
// 10^-threshold: with heavy tails or lost heartbeats it is far larger.
//
// Not in the paper: a wait counts as ten usual ones at most. After a cut of an hour the peer would
// otherwise be trusted through twenty minutes of silence. A path that has become slow is learnt all
// the same, in some more steps.
#pragma once

#include <cstdint>

#include "coterie/base/time.h"
#include "coterie/course/algorithms/detect/heard.h"
#include "coterie/course/algorithms/detect/recent.h"

namespace coterie::detect {

class PhiAccrual {
 public:
  static constexpr const char* name = "phi accrual";
  struct Options {
    double threshold = 8;
    // What to expect of a peer that was hardly heard yet: this, give or take a quarter.
    Duration interval = seconds(1);
    // On a path that is very regular, the least hiccup would be most surprising: waits are taken to
    // vary by this much at least.
    Duration least_deviation = milliseconds(50);
    uint32_t window = 200;  // arrivals that count; at most Recent::limit_max
  };

  // REQUIRES: threshold > 0, interval > 0, least_deviation > 0.
  explicit PhiAccrual(const Options& options);

  Instant trusted_until(const Heard& heard);
  // -log10 of the probability that a heartbeat lets wait for longer than this.
  double phi(Duration silence) const;

 private:
  double deviation() const;  // ns

  double interval_;            // ns
  double least_deviation_;     // ns
  double deviations_allowed_;  // phi is at its threshold that many deviations above the mean
  Recent waits_;
};

}  // namespace coterie::detect
