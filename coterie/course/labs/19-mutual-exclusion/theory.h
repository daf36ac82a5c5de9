// What a lock and a barrier cost among n nodes, from the papers.
#pragma once

#include <cstdint>

#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs::critical_section {

// K nodes make K (K - 1) differences, and n - 1 are needed. For 20, 29 and 30 no set reaches this
// bound (Luk & Wong 1997). REQUIRES: n <= 31
inline uint64_t request_set_size(uint64_t n) {
  uint64_t k = 1;
  while (k * (k - 1) + 1 < n) k += 1;
  return n == 20 || n == 29 || n == 30 ? k + 1 : k;
}

// Messages for one entry.
inline constexpr double server_messages = 3;
inline double lamport_messages(uint64_t n) { return 3 * static_cast<double>(n - 1); }
inline double ricart_agrawala_messages(uint64_t n) { return 2 * static_cast<double>(n - 1); }
inline double maekawa_messages_alone(uint64_t n) {
  return 3 * static_cast<double>(request_set_size(n) - 1);
}
// The paper's estimate for heavy demand.
inline double maekawa_messages_contended(uint64_t n) {
  return 5 * static_cast<double>(request_set_size(n) - 1);
}
inline double token_messages(uint64_t n, uint64_t wanting) {
  return static_cast<double>(n) / static_cast<double>(wanting);
}

// Of the longest of n exponential times with mean 1: while k still run, the next ends after 1/k.
inline lab::Moments slowest_of(uint64_t n) {
  lab::Moments slowest;
  for (uint64_t k = 1; k <= n; ++k) {
    slowest.mean += 1 / static_cast<double>(k);
    slowest.variance += 1 / static_cast<double>(k * k);
  }
  return slowest;
}

}  // namespace coterie::labs::critical_section
