// The same fleet on this machine: a process for each server, reached over TCP, behind the same
// balance::Pool. A server waits for the length of its work, as for a disk, so that ten of them do
// not need ten cores. Requests follow a schedule, and are timed from when they were due.
#pragma once

#include <cstdint>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/labs/16-balancing/fleet.h"

namespace coterie::labs::fleet {

// Offers load for `length` under each of four policies; adds a table and rows of Kind::real.
void measure_processes(Options options, Duration length, uint64_t seed, lab::Outcome& outcome);

}  // namespace coterie::labs::fleet
