// Lets the planner look after a cluster that exists only as facts: its nodes fail, return, are drained and leave,
// and an operator asks for random changes. Plans are carried out in part, and must keep placement_rules.h.
#pragma once

#include <optional>
#include <string>

#include "coterie/base/random.h"

namespace coterie::trial {

// Returns what is wrong.
std::optional<std::string> check_placement(Random& random, uint64_t changes);

}  // namespace coterie::trial
