// Divides the slots among the groups by their size and their load, for `shard rebalance`.
//
// Each group has a share of the data, a share of the requests and a share of the slots. The plan makes the sum
// of the squares of these shares small, in which the slots count little. So busy or large slots go to
// different groups, and such a group gets fewer of the other slots. A gain that measuring could have caused by
// chance moves nothing, so a second run leaves the result of the first alone.
#pragma once

#include <string>
#include <vector>

#include "coterie/server/shard/placement/slot_plan.h"

namespace coterie::shard {

// Size or load is ignored if the whole cluster has less than this.
inline constexpr double weighed_bytes_min = 16 << 20, weighed_rate_min = 500;

// Returns even_owners() whenever that plan is about as good. Pinned slots go to their groups, and no slot is moved
// for balance to a node without room. REQUIRES: some group takes slots
SlotOwners balanced_owners(const state::ShardMap& map, const ClusterFacts& facts);

// Why the slots of `next` are planned as they are, in sentences for the operator.
std::vector<std::string> reasons_of_balance(const state::ShardMap& next, const ClusterFacts& facts);

}  // namespace coterie::shard
