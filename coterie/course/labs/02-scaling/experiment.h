// The measurements of the lab: one job, done by more and more machines that exchange messages.
#pragma once

#include <array>
#include <cstddef>
#include <vector>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/labs/02-scaling/laws.h"
#include "coterie/course/labs/02-scaling/scatter.h"

namespace coterie::labs::scale {

// Numbers of machines; those with uneven parts end before.
inline constexpr std::array<size_t, 8> tried = {1, 2, 4, 8, 16, 32, 64, 128};
inline constexpr size_t uneven_most = 64;

struct Found {
  Job even, uneven;                 // as theory sees them
  std::vector<double> even_s;       // by place in `tried`
  std::vector<Finished> scattered;  // likewise, with uneven parts
  size_t best = 1;                  // the number of machines that is fastest, of all numbers
  double best_s = 0, twice_s = 0;   // with so many, and with twice as many
};

Found observe_all(const lab::Setup& setup);

// Seconds by place in `tried`.
std::vector<Speedup> speedups(const std::vector<double>& seconds);
std::vector<double> uneven_s(const Found& found);

// With even parts nothing is left to chance: one run says it.
double even_time_s(const Job& job, size_t machines);

}  // namespace coterie::labs::scale
