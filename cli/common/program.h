// The common frame of the programs, around their subcommands.
#pragma once

#include "cli/common/flags.h"

namespace coterie::cli {

// For main(): gives the words behind the program's name to `run`. Returns the exit code, which is a
// failure too when something that was printed cannot be written.
int run_program(int count, char** words, int (*run)(Arguments));

// Until the node takes over (world::NetWorld::on_signal) it has at most read its data, which may
// take a while: then there is nothing to wait for, and the process ends at once, with success. Also
// after it, and when who has started this process had the signals blocked.
void end_at_once_on_signals();

}  // namespace coterie::cli
