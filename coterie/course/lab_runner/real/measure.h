// Timing on this machine. Other programs disturb a measurement, so it is repeated, and its median
// is reported with its range. Rows claim results and counts; times are only reported.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/course/lab_runner/row.h"
#include "coterie/os/process.h"

namespace coterie::real {

class Stopwatch {
 public:
  Duration elapsed() const { return os::monotonic_now() - started_; }
  double seconds() const { return elapsed().seconds(); }

 private:
  Instant started_ = os::monotonic_now();
};

struct Summary {
  double median = 0, least = 0, most = 0;
};
Summary summarize(std::vector<double> values);  // REQUIRES: not empty

inline constexpr size_t repetitions = 5;

// Calls `measure` once to warm up, and then `times` times; stops at its first error.
Result<Summary> repeat(const std::function<Result<double>()>& measure, size_t times = repetitions);

// What this process has used so far, in all its threads.
struct Usage {
  Duration processor;  // user and system
  uint64_t context_switches = 0;
};
Usage usage();

size_t cores();              // on which this process may run
std::string machine_text();  // "x86_64, 2 cores"

// The same row, of Kind::real.
lab::Row row(lab::Row measured);
// Such a row for wrong results, of which there must be none whatever mistake is made on purpose.
lab::Row none_row(std::string name, uint64_t count, std::string reference);
// A row that is not ok and says why nothing could be measured.
lab::Row failure_row(const Error& error);

}  // namespace coterie::real
