// Removes expired keys and fields behind an old lock. The usual removal takes the earliest deadline
// first, and stops at the time of the oldest lock, whose holder may still see its keys.
// The sweep goes on from there and passes over the locked keys. It keeps its place (ShardState::sweep), so
// the work of one entry does not depend on how many keys are locked.
#pragma once

#include <cstdint>

#include "coterie/server/state/data/state_data.h"

namespace coterie::state {

// Looks at `most` keys and fields at most. The callbacks are those of Keyspace::remove_expired_fields().
void sweep_expired(StateData& state, uint64_t most, const Keyspace::Lost& on_loss,
                   const Keyspace::Removed& before_loss);
// Whether the next entry would find something to look at.
bool is_sweep_behind(const StateData& state);

}  // namespace coterie::state
