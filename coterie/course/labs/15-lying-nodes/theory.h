// What the lab expects, from formulas alone.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/course/algorithms/quorum/chance.h"

namespace coterie::labs::byzantine::theory {

// Request, pre-prepares, prepares of the backups, commits of all, replies: Castro and Liskov,
// "Practical Byzantine Fault Tolerance", 1999, section 4.2.
constexpr uint64_t messages_of_request(uint64_t n) {
  return 1 + (n - 1) + (n - 1) * (n - 1) + n * (n - 1) + n;
}

// The liars vote for two requests, and a coin decides which of them each correct replica is told.
// Both are executed if each gets the votes that the liars lack for a quorum.
// REQUIRES: liars < quorum_size <= replicas
inline double disagreement(size_t replicas, size_t liars, size_t quorum_size) {
  const size_t correct = replicas - liars, lacking = quorum_size - liars;
  double share = 0;
  for (size_t first = lacking; first + lacking <= correct; ++first)
    share += quorum::exactly(first, correct, 0.5);
  return share;
}

}  // namespace coterie::labs::byzantine::theory
