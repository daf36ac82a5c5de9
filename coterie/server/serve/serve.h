// Runs a node as a process, until it is told to stop.
#pragma once

#include "coterie/server/serve/options/serve_options.h"

namespace coterie::server {

// Of a node that was removed from its cluster. sysexits: EX_NOPERM.
inline constexpr int exit_removed = 77;

// Runs the node. Returns the exit code: 0 after TERM or INT (leadership is handed over and clients
// are drained first), otherwise as in sysexits, after one line on standard error that says what to
// do.
int run_server(const ServeOptions& options);

}  // namespace coterie::server
