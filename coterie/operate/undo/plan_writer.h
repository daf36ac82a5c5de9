// Carries out a plan with ordinary commands, so that permissions, quotas and shards apply. Each batch is read again
// under WATCH, and a key is written only if it still is as the plan has seen it. So a client's write is never
// overwritten. A batch is written whole or not at all, and only once, even if its reply is lost.
#pragma once

#include <cstdint>
#include <functional>

#include "coterie/operate/undo/plan.h"

namespace coterie::undo {

// Each key that is to be written ends up done, or as Fate::kept. After an error the others are as they were
// planned, and may have been written. `progress` gets the number of keys so far. Errors as those of a LiveCluster.
Result<void> carry_out(Plan& plan, LiveCluster& cluster,
                       const std::function<void(uint64_t keys)>& progress);

}  // namespace coterie::undo
