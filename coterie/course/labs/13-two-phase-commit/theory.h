// What to expect of a commit with n participants, worked out without running it. A step is one
// message that the coordinator sends or receives.
#pragma once

#include <algorithm>
#include <cstdint>

#include "coterie/base/random.h"

namespace coterie::labs::bank {

// Bernstein, Hadzilacos & Goodman 1987, sections 7.4 and 7.5.
inline uint64_t two_phase_messages(uint64_t n) { return 3 * n; }
inline uint64_t three_phase_messages(uint64_t n) { return 5 * n; }

// Two-phase commit blocks if all were asked and none was told: the last PREPARE, and the n votes.
inline uint64_t blocking_steps(uint64_t n) { return n + 1; }
// Three-phase commit splits if the last participant is cut off between its vote and its PRECOMMIT.
inline uint64_t splitting_steps(uint64_t n) { return 2 * n; }

inline double all_arrive(uint64_t messages, double loss) {
  return portable_pow(1 - loss, static_cast<double>(messages));
}
// Of n calls in a row the first arrives, and the last does not.
inline double half_done(uint64_t n, double loss) {
  return all_arrive(1, loss) - all_arrive(2 * n - 1, loss);
}

// Two clocks are off by whole milliseconds, evenly from -uncertainty to +uncertainty. The chance
// that the first is ahead of the second by more than `lead_ms`: a corner of the square of all pairs.
inline double ahead_by_more(int64_t lead_ms, int64_t uncertainty_ms) {
  const auto side = static_cast<double>(2 * uncertainty_ms + 1);
  const double corner = std::max(0.0, side - 1 - static_cast<double>(lead_ms));
  return corner * (corner + 1) / 2 / (side * side);
}

// PREPARE and the vote, each followed by a round trip within a group.
inline int64_t replicated_commit_ms(int64_t delay_ms) { return 6 * delay_ms; }
// The wait runs meanwhile (Corbett et al. 2012, section 4.2.1); clocks show whole milliseconds.
inline int64_t with_commit_wait_ms(int64_t delay_ms, int64_t uncertainty_ms) {
  return std::max(replicated_commit_ms(delay_ms), 2 * uncertainty_ms + 1);
}

}  // namespace coterie::labs::bank
