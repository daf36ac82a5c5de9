// Counting views under a lock (Smith, "Learning Outcomes 2"): the course's safe_increment(), and
// what a lock of one process does for several. The second is measured on this machine.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/course/lab_runner/row.h"

namespace coterie::labs::lost {

// What the caller's counter shows after the course's function was called that often. The function
// is given the number, not the counter.
int counter_after_safe_increments(int calls);

// Several workers add to one number in memory that all of them share: 4 threads that have one lock
// in common, then 4 processes with a lock each. Takes less than a second. Rows of Kind::real.
std::vector<lab::Row> measure_locks();

}  // namespace coterie::labs::lost
