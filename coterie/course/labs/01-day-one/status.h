// Which nodes are up, by the course's way and by heartbeats. The course looks from outside, and
// sees everything at once. A node has only heartbeats of the others, late and sometimes lost: it
// notices a crash after a while, and now and then suspects a live node.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "coterie/base/time.h"

namespace coterie::labs {

inline constexpr Duration beat = milliseconds(100);
inline constexpr uint32_t beats_missed = 2;  // in a row: then a node is taken for dead

struct Status {
  double noticed_ms = 0;   // from the failure of node 2 until node 1 calls it dead
  bool slandered = false;  // when node 2 fails, node 1 takes node 3 for dead, which is up
  // What nodes 1 and 3 say of all three, 100 and 400 ms after the failure: {"up", "down", "up"}.
  std::array<std::vector<std::string>, 2> soon, later;
};
// REQUIRES: loss < 1
Status ask_for_status(double loss, uint64_t seed);

// Of noticed_ms.
double expected_notice_ms(double loss);

}  // namespace coterie::labs
