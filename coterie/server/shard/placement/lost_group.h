// Plans `coterie shard remove --accept-loss`. The group leaves the map at once, which lets the resolvers
// end the transactions that wait for it. Its slots go to the other groups, which take them over without
// keys in a repair (moves/slot_repair.h).
#pragma once

#include "coterie/server/shard/placement/planner.h"

namespace coterie::shard {

// As plan_change(). `has_leader`: a leader of the lost group has been heard lately.
// REQUIRES: change.accepts_loss
Result<state::ShardMap> plan_loss_of_group(const state::ShardMap& map, ClusterFacts facts,
                                           const node::ShardChange& change, bool has_leader);

}  // namespace coterie::shard
