// The sum without adding, how far rounding can move it, and how long a pool takes.
#pragma once

#include <algorithm>
#include <cmath>

#include "coterie/course/labs/25-parallel-sum/pool.h"

namespace coterie::labs::summing {

// The Euler-Maclaurin formula; Ramanujan, "On the sum of the square roots of the first n natural
// numbers", 1915. From n = 100 on it is as exact as a double.
inline double expected_sum(double n) {
  constexpr double zeta = -0.20788622497735457;  // of -1/2
  const double root = std::sqrt(n), square = n * n;
  return 2 * n * root / 3 +
         (root / 2 + zeta + (1.0 / 24 - 1 / (1920 * square) + 1 / (9216 * square * square)) / root);
}

// The relative error of a sum of n positive doubles, in any order. Higham, "Accuracy and Stability
// of Numerical Algorithms", section 4.2.
inline double rounding_bound(double n) { return n * 0x1p-53; }

inline double expected_s(const Pool& pool) {
  return static_cast<double>(pool.processes) * pool.start.seconds() +
         pool.work.seconds() / static_cast<double>(std::min(pool.processes, pool.cores));
}

}  // namespace coterie::labs::summing
