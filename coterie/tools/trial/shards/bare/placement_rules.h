// The rules that every plan for a shard map must keep (shard/placement), stated as plainly as possible.
#pragma once

#include <optional>
#include <string>

#include "coterie/server/node/messages/shards.h"
#include "coterie/server/shard/placement/cluster_facts.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::trial {

// Both return what is wrong with `next`, which was planned from `map`. REQUIRES: there is no witness, and no large slot
std::optional<std::string> broken_rule_of_change(const state::ShardMap& map,
                                                 const state::ShardMap& next,
                                                 const shard::ClusterFacts& facts,
                                                 const node::ShardChange& change);
std::optional<std::string> broken_rule_of_repair(const state::ShardMap& map,
                                                 const state::ShardMap& next,
                                                 const shard::ClusterFacts& facts,
                                                 const shard::Overdue& overdue);

}  // namespace coterie::trial
