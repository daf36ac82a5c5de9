// The common frame of the programs, around their subcommands.
#pragma once

#include "cli/common/flags.h"

namespace coterie::cli {

// For main(): gives the words behind the program's name to `run`. Returns the exit code, which is a
// failure too when something that was printed cannot be written.
int run_program(int count, char** words, int (*run)(Arguments));

}  // namespace coterie::cli
