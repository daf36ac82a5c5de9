// Retransmission timeout from measured round trips: their smoothed mean, and a margin that follows
// how much they differ. Too short a wait repeats what had arrived, too long a one leaves the line
// idle.
//
// Jacobson, "Congestion Avoidance and Control", 1988, appendix A; RFC 6298, section 2. Karn's rule
// (Karn & Partridge 1987) is the caller's: no sample from a message that was sent twice, for nobody
// can tell which copy was answered.
#pragma once

#include "coterie/base/time.h"

namespace coterie::link {

class RoundTrip {
 public:
  // The timeout is `first` until there is a sample, and then within [least, most].
  RoundTrip(Duration first, Duration least, Duration most);

  void sample(Duration taken);
  // A timeout has passed: the next one is twice as long, until a sample tells more (section 5.5).
  void back_off();

  Duration timeout() const { return timeout_; }      // RTO
  Duration smoothed() const { return smoothed_; }    // SRTT; 0 before the first sample
  Duration variation() const { return variation_; }  // RTTVAR

 private:
  Duration least_, most_;
  Duration timeout_;
  Duration smoothed_;
  Duration variation_;
};

}  // namespace coterie::link
