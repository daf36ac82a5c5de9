// What the lab expects of independent losses, from formulas alone.
#pragma once

#include <cmath>
#include <cstddef>

#include "coterie/course/algorithms/quorum/chance.h"

namespace coterie::labs::lossy::theory {

// A write takes more than a round trip if too few followers are spared in both directions.
// REQUIRES: a majority is up
inline double late_writes(size_t nodes, size_t down, double loss) {
  const size_t followers = nodes - 1 - down, needed = nodes / 2;
  return quorum::at_least(followers - needed + 1, followers, 1 - (1 - loss) * (1 - loss));
}

// Of a sender that halves its window at each loss: Mathis, Semke, Mahdavi and Ott, "The Macroscopic
// Behavior of the TCP Congestion Avoidance Algorithm", 1997. REQUIRES: loss > 0
inline double packets_per_round_trip(double loss) { return std::sqrt(1.5 / loss); }

}  // namespace coterie::labs::lossy::theory
