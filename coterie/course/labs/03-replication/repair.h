// Availability and loss of copies that are repaired: they are out of reach, or lost, only when the
// last one fails before the others are made anew. Times between failures and of repairs are
// exponential, so the chain of "how many are whole" has no memory (Trivedi, "Probability and
// Statistics with Reliability, Queuing, and Computer Science Applications", section 8.2).
//
// With good machines it is too rare that all fail. So failures are made likelier in the simulation,
// and each run counts for as much less (importance sampling with balanced failure biasing:
// Shahabuddin 1994). What comes out is unbiased, and takes milliseconds.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs {

struct Group {
  size_t copies = 3, needed = 2;
  double failure_h = 999, repair_h = 1;  // means, of each machine: up 99.9 % of the time
  double common = 0;                     // the share of its downtime that all have in common
  bool in_turn = false;                  // machines are repaired one after the other, not at once
};

struct Outages {
  lab::Sample down;    // the share of the time in which fewer than `needed` are whole
  lab::Sample hourly;  // how many of these outages begin in an hour
};
Outages observe_outages(const Group& group, uint64_t cycles, uint64_t seed);

// Hours until fewer than `needed` are whole for the first time, from all whole: lives as they come,
// and the mean, solved exactly from the chain. Repairs are in turn. REQUIRES: common == 0
lab::Sample observe_life(const Group& group, uint64_t lives, uint64_t seed);
double expect_life_h(const Group& group);

}  // namespace coterie::labs
