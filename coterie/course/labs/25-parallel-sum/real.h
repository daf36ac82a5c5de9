// The sum by 1 to 8 real processes, and by as many threads: the speed-up against a plain loop, and
// Amdahl's law fitted to it. Starting and ending the workers is part of the time.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/labs/25-parallel-sum/sum.h"

namespace coterie::labs::summing {

// A worker for each range; their results are added in the order of the ranges.
Result<Sum> sum_by_processes(const std::vector<Range>& ranges);
Result<Sum> sum_by_threads(const std::vector<Range>& ranges);

// Adds a plot, a table and a row of Kind::real, in some seconds.
void measure(const lab::Setup& setup, Split how, lab::Outcome& outcome);

}  // namespace coterie::labs::summing
