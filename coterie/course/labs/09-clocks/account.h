// Last writer wins, with a clock that is behind: a deleted account comes back (BEGINNER, 5). New
// York changes it at 10:00:00, London sees that and deletes it, and London's clock is behind.
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "coterie/base/time.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs::order {

struct Deletion {
  Duration skew;           // London's clock is behind by that much
  Duration later;          // London deletes so long after New York's change
  Duration way;            // of every message between sites
  bool wall_only = false;  // SiteOptions has it
};

// What the three sites hold in the end: "changed", "deleted", or both as "changed | deleted".
struct Remains {
  std::array<std::string, 3> by_wall, by_lamport, by_hybrid, versions;  // New York, London, Tokyo

  static uint64_t alive(const std::array<std::string, 3>& sites);  // how many still have it
};

Remains delete_account(const Deletion& deletion);

// The same as a picture, with what happened in words.
lab::Story tell_deletion(const Deletion& deletion);

// New York writes one key again and again, London once, with a clock that is behind: how often is
// London's write lost though it was the last? REQUIRES: `skew` in whole milliseconds
lab::Share lost_writes(double writes_per_s, Duration skew, uint64_t writes, uint64_t seed);
double expected_lost_writes(double writes_per_s, Duration skew);

}  // namespace coterie::labs::order
