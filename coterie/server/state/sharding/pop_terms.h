// Whether a group may execute a pop such as BLPOP alone, although some of its keys are in other groups
// (docs/formats/shards.md). To the command those keys look absent. Only nodes of version 0.5 ask for that.
#pragma once

#include <cstdint>

#include "coterie/server/state/sharding/admission.h"

namespace coterie::state {

// In place of obstacle_to(). If there is none, the command neither waits nor looks beyond the keys that
// the terms name. REQUIRES: state.shard != nullptr, and `scope` is that of the command
Obstacle obstacle_to_pop(const StateData& state, const CommandDefinition& command, uint8_t db,
                         const Scope& scope, const PopTerms& terms);

}  // namespace coterie::state
