// Formulas for the accuracy and the detection time of the detectors here, to compare runs with.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/base/time.h"

namespace coterie::detect {

// How well a detector does, in the terms of Chen, Toueg & Aguilera 2002.
struct Accuracy {
  double mistake_recurrence_s = 0;  // E[T_MR], from one false suspicion to the next
  double mistake_duration_s = 0;    // E[T_M], until it is taken back
  double detection_most_s = 0;      // T_D, from a crash to the suspicion that lasts, at most
  double trusted_share = 0;         // P_A, the share of time in which a live peer is trusted
};

// NFD-S (freshness.h) with heartbeats every `interval`, each lost with probability `loss` or else
// delayed by an exponential time. A constant part of the delay acts like a smaller delta.
//
// At the time x after freshness point i the peer is suspected if no heartbeat from i on has come: i
// itself had delta + x to do so, i + j had j intervals less. With D the delay, that is
//
//   u(x) = product over j >= 0, while i + j is sent, of  loss + (1 - loss) P(D > delta + x - j eta)
//
// A suspicion begins at freshness point i if by then i has not come, nor any later one, but i - 1
// has, which had delta + eta: with q0 = (1 - loss) P(D < delta + eta)
//
//   E[T_MR] = eta / (q0 u(0))       E[T_M] = integral of u over [0, eta) / (q0 u(0))
//   T_D <= delta + eta              P_A    = 1 - integral of u over [0, eta) / eta
//
// REQUIRES: interval > 0, mean_delay > 0, delta >= 0, 0 < loss < 1.
Accuracy nfd_s_accuracy(Duration interval, Duration delta, double loss, Duration mean_delay);

// FixedTimeout (timeouts.h), which trusts a peer for the time T after each heartbeat that is newer
// than all before, under the same conditions. How often is a live peer suspected, per heartbeat
// that is sent? Heartbeat i is the last one heard if it arrives, after the time d, and none
// of the later ones does by then:
//
//   (1 - loss) E[ product over j >= 1, j eta < T + d, of  loss + (1 - loss) P(D > T + d - j eta) ]
//
// So it falls in steps, one where each further heartbeat is due in time. REQUIRES: timeout > 0.
double timeout_false_alarms(Duration interval, Duration timeout, double loss, Duration mean_delay);

// From a crash at any time to the suspicion that lasts, on average; 0 if there was one already.
double timeout_detection_s(Duration interval, Duration timeout, double loss, Duration mean_delay);

// How many heartbeats a living peer sends until `missed` in a row are lost, on average: the time to
// the first false alarm of MissedHeartbeats. (1 - p^k) / (p^k (1 - p)): Feller, "An Introduction to
// Probability Theory", volume 1, XIII.7. REQUIRES: 0 < loss < 1, missed > 0.
double heartbeats_until_false_alarm(double loss, uint32_t missed);

// SWIM with random targets: protocol periods from the crash of one of `members` until the first of
// the others begins the probe that finds it, counted from 1, on average. Das, Gupta & Motivala
// 2002, section 3.1; 1 / (1 - 1/e) for large groups. REQUIRES: members >= 2.
double swim_periods_to_detection(size_t members);

// The probability that a probe of a living member goes unanswered when each message is lost with
// probability `loss`: two must arrive directly, four by each of the `helpers`. Likewise.
double swim_unanswered(double loss, uint32_t helpers);

}  // namespace coterie::detect
