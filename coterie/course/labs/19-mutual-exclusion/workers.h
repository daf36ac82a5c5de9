// Workers go through rounds of a double barrier: enter, work for an exponential time, leave.
#pragma once

#include <cstdint>

#include "coterie/base/time.h"
#include "coterie/course/lab_runner/statistics.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::critical_section {

struct Workers {
  uint64_t count = 3;
  Duration work = {};  // its mean
  Duration delay = milliseconds(5);
  uint64_t seed = 1;
  // The mistakes of the course's DistributedBarrier.
  bool counter = false;      // the coordinator counts messages, not names
  bool own_barrier = false;  // each worker makes a barrier of its own
  bool no_deadline = false;
};

struct Rounds {
  lab::Sample round_ms;     // of worker 1, from entering to having left
  uint64_t left_early = 0;  // a worker left while another had not done that round's work
  uint64_t told_broken = 0;
};

// `one_dead`: the last worker never comes.
Rounds run_rounds(const Workers& workers, uint64_t rounds, bool one_dead);

// One round of three workers. Of `workers` only the mistakes count.
picture::Run draw_round(Workers workers);

}  // namespace coterie::labs::critical_section
