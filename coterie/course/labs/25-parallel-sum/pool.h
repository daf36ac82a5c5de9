// A pool of processes on a machine with few cores, in virtual time. The parent starts them one
// after the other and then hands out the parts, as Python's multiprocessing.Pool does. They wake in
// an order that nobody controls, and share the cores in turn (round robin).
#pragma once

#include <cstddef>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/base/time.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::summing {

inline constexpr int slices_per_part = 12;

struct Pool {
  size_t processes = 1, cores = 1;
  Duration start;         // of one process
  Duration work;          // of the whole sum, on one core
  bool one_lock = false;  // only its holder may compute
};

struct Slice {
  size_t process = 0;
  Instant begins, ends;
};

struct Schedule {
  std::vector<Slice> slices;     // by their ends
  std::vector<size_t> arrivals;  // the processes, in the order in which their results come

  double seconds() const { return (slices.back().ends - Instant{}).seconds(); }
};

Schedule schedule(const Pool& pool, Random& random);

picture::Run diagram(const Pool& pool, const Schedule& schedule);

}  // namespace coterie::labs::summing
