// One attempt at a task, as a process of its own: `coterie mapreduce task FOLDER`. This is all that an
// engine runs. It reads its ticket from its folder, and leaves its output and its report there.
#pragma once

#include <string>

#include "coterie/data/mapreduce/job.h"

namespace coterie::map_reduce {

// The exit code of a task that could not write its report because the disk is full.
inline constexpr int task_exit_no_space = 73;

// A failure of the task is in its report. An error means that there is no report. It ends the process if
// its folder is removed, or if the driver shows no sign of life for a minute. No program outlives the
// process. REQUIRES: the process has no other thread
Result<void> run_attempt(const std::string& folder);

}  // namespace coterie::map_reduce
