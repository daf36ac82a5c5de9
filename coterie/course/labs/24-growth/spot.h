// A long job on spot machines, each of which vanishes after an exponential time. The next one
// begins at the last checkpoint. All times are in hours.
#pragma once

#include <cstdint>

#include "coterie/base/random.h"

namespace coterie::labs::growing {

struct SpotJob {
  double work = 0;
  double lifetime = 0;    // of a machine, on average
  double checkpoint = 0;  // to write one; the result is written as the last
  double restart = 0;     // before each machine but the first can work
  uint32_t parts = 1;     // of equal length, each followed by a checkpoint
  bool checkpoints_survive = true;
};

inline constexpr uint32_t spot_machines_max = 5'000;

// The hours that are paid for until it is done, or has used up spot_machines_max.
double paid_hours(const SpotJob& job, Random& random);

}  // namespace coterie::labs::growing
