// A round that does not fit into one step is first stored in the standby, as a list of steps, and executed
// only when all of it is there. So a standby either still has its old moment or can reach the new one by
// itself, whatever becomes of the primary and the follower (docs/formats/import.md#a-staged-round).
//
// All of these REQUIRE: the link is the owner. Errors are those of the link.
#pragma once

#include <functional>

#include "coterie/operate/standby/cluster_link.h"

namespace coterie::standby {

// For a round that does not fit into memory beside the old data: has the standby switch tiering on, which lasts
// until it stores a position without `borrows_disks`. If it does not do so in time, the round may still be tried.
// REQUIRES: nothing was added to the link
Result<void> borrow_disks(ClusterLink& standby, state::StandbyPosition& position);

// Stores what was added to the link, as a step that will lead to `later`. The standby's position becomes `now`.
// With the last step that is an inconsistent one, which says that the round is complete.
Result<void> stage_step(ClusterLink& standby, const state::StandbyPosition& later,
                        const state::StandbyPosition& now);

// Executes the staged steps, and calls `meanwhile` after each. `position` follows that of the standby.
// REQUIRES: the position is not consistent
Result<void> execute_staged_round(ClusterLink& standby, state::StandbyPosition& position,
                                  const std::function<Result<void>()>& meanwhile);

// For a new owner: executes a round that is complete and has the memory, and removes any other.
Result<void> settle_staged_round(ClusterLink& standby, state::StandbyPosition& position);

}  // namespace coterie::standby
