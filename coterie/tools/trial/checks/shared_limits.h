// What a trial asks of the limits that the groups of a sharded cluster share
// (docs/operate/memory.md). Each function says which rule is broken, if any.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "coterie/server/state/state.h"

namespace coterie::trial {

// After any entry: only holders of locks have room set aside, and the sums are right.
std::optional<std::string> wrong_reservations(const state::State& group);
// For one replica of each group, when nobody has written for a while: eviction has caught up, and each
// group knows whether maxmemory is exceeded.
std::optional<std::string> unsettled_limits(const std::vector<const state::State*>& groups);

}  // namespace coterie::trial
