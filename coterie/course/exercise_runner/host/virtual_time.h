// Runs an unmodified program on virtual time, one thread at a time. The program is traced
// (ptrace(2)); its calls that read a clock, wait or draw random bytes are answered here. A thread
// runs until it waits, then the one that has been ready longest. When all wait, the program has
// done all that it can do at this instant, and the earliest timeout says when it goes on.
//
// It needs nothing of the language's runtime, so static Go programs run as Python does. The method
// is that of Navarro Leija et al., "Reproducible Containers", ASPLOS 2020. What it does not cover
// is listed in docs/formats/exercise.md.
#pragma once

#include <cstdint>
#include <memory>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/course/exercise_runner/host/process_group.h"

namespace coterie::exercise {

class VirtualTime {
 public:
  // Its clocks start at `now`. Fault::io where tracing is forbidden, or the processor is no x86-64.
  static Result<std::unique_ptr<VirtualTime>> start(const Command& command, Now now, uint64_t seed);
  virtual ~VirtualTime() = default;

  // For input and output. Its waits are not to be called.
  virtual ProcessGroup& processes() = 0;
  // Until all threads wait; their output is collected then. Returns the earliest timeout, which
  // lies after `now`. Errors are those of ProcessGroup; after one it may only be destroyed.
  virtual Result<Instant> run(Instant now) = 0;
};

}  // namespace coterie::exercise
