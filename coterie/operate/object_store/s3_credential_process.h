// Runs the program that a profile names as its credential_process.
#pragma once

#include <string>

#include "coterie/base/result.h"
#include "coterie/base/time.h"

namespace coterie::object_store {

// Its standard output. `command` is split into words as by a shell, but no shell runs. Standard error is
// this process's own. Fault::refused: it cannot be started, or has failed. Fault::io: it has taken longer
// than `patience`, and was killed.
Result<std::string> run_credential_process(const std::string& command, Duration patience);

}  // namespace coterie::object_store
