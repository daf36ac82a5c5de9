// A run of a bare protocol, small enough to be read at a glance: five nodes elect the highest of
// them by the bully algorithm (Garcia-Molina, "Elections in a Distributed Computing System", 1982).
// It has lanes, messages, one crash and a few remarks; no disks, clocks, clients or verdict.
#pragma once

#include "coterie/tools/picture/run.h"

namespace coterie::picture {

Run small_run();

}  // namespace coterie::picture
