// A state without a cluster around it executes far more commands in the same time. So a run with Knobs::lone_entries
// also gives a lone state that many entries, or fewer while it is large. They are judged in these ways:
//
// - by the reference model (checks/judged_state.h);
// - a key that has changed was declared and fails WATCH, and a request that fails or is undone leaves every key as it was;
// - a twin must answer alike, whatever its node does to it (restless_twin.h);
// - another server must be able to load the keys and to follow them (outside_copy.h);
// - copies lose values, or have their time set back (mishaps.h).
//
// Other states are held to some transcripts (transcripts.h).
#pragma once

#include <optional>
#include <string>

#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

// Returns what went wrong. Like a node that starts, it first runs the probes of server/state/fingerprint.h.
std::optional<std::string> try_lone_state(const Plan& plan);

}  // namespace coterie::trial
