// Plans whose last node is a witness. Again and again a node with data misses entries, and returns just
// when another one fails, so that the witness holds the only copy that can be reached.
#pragma once

#include <vector>

#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

// REQUIRES: no shards, zones or changes of members are asked for, and there are at least three nodes
Plan draw_with_witness(PlanOptions options);

inline NodeId witness_of(const Plan& plan) { return NodeId(plan.witness ? plan.nodes : 0); }
std::vector<NodeId> without_witness(const Plan& plan, std::vector<NodeId> nodes);

}  // namespace coterie::trial
