// Replicas stay equal only if their builds agree on all that applying an entry takes from outside
// this project: the build of Lua, the C and C++ libraries, and the processor's arithmetic. Fixed
// probes run such behaviour and take a few milliseconds, once in a process.
//
// The probes are part of the format, since nodes of different releases compare the result.
// Neither function may be called from within a script.
#pragma once

#include <cstdint>

#include "coterie/base/result.h"

namespace coterie::state {

// A digest of what all probes answer and cost. Nodes that differ in it must not be in one cluster.
uint64_t behaviour_fingerprint();

// Fails, and names the probe, if this build does not behave as every correct one does; for example,
// if one of the replacements in Lua is not in effect. Differences that come with the kind of
// processor only show in the fingerprint.
Result<void> check_behaviour();

}  // namespace coterie::state
