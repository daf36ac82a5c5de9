// The errors of wall clocks that matter: they differ, and they are set back.
#pragma once

#include <cstdint>

#include "coterie/base/time.h"
#include "coterie/course/lab_runner/statistics.h"
#include "coterie/tools/sim/delay.h"

namespace coterie::labs::order {

// Half of the way is distance, half is queues: at least the first, and the rest exponential.
sim::Delay delay_of(Duration mean);
constexpr Duration building = microseconds(500);  // the mean between machines in one place

// Messages between two sites, the second with a clock that is behind by `skew`: how many arrive
// there, by the wall clocks, before they were sent?
lab::Share early_arrivals(Duration mean_way, Duration skew, uint64_t messages, uint64_t seed);
double expected_early(Duration mean_way, Duration skew);  // to the slower one

// Something is due when a clock shows `timeout` more than at the start, and half-way the wall clock
// is set back by `step`. So long it takes: by wall time, and by the log's time, which follows wall
// time but never runs back (clock::LogTime; keys expire by it).
struct Timeouts {
  Duration by_wall, by_log;
};
Timeouts set_back(Duration timeout, Duration step);

}  // namespace coterie::labs::order
