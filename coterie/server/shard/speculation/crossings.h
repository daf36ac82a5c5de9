// Speculatively executes commands that need the values of several groups at once (state/crossing.h).
#pragma once

#include "coterie/server/shard/speculation/pass.h"

namespace coterie::shard::speculation {

// REQUIRES: `keys` are those that the command names, and the pass knows them
Reply run_across_groups(Pass& pass, const Call& call, KeyNames keys);

}  // namespace coterie::shard::speculation
