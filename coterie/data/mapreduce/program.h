// Runs a mapper, combiner or reducer as a filter, and decides whether it has succeeded.
#pragma once

#include <string>
#include <vector>

#include "coterie/data/mapreduce/child.h"
#include "coterie/data/mapreduce/reporter.h"

namespace coterie::map_reduce {

struct Program {
  std::string role;     // "mapper"
  std::string command;  // for the shell
  std::vector<std::string> environment;
};

// Feeds it `input`, and passes its standard output to `output` and its standard error to `reporter`. It is
// run by `sh -o pipefail -c`, as a member of `group`. Fault::refused: it, or a command of its pipeline, has
// failed, or it has left some of its input unread. Other errors are those of the source and the sinks.
// After an error it may still run, until the group ends.
Result<void> run_program(const Program& program, const GuardedGroup& group, Source& input,
                         Sink& output, Reporter& reporter);

}  // namespace coterie::map_reduce
