// Request sets for Maekawa's algorithm: any two share a node, all have the same size K, and every
// node is in K of them. They are the rotations of one set whose differences cover all numbers
// modulo n. For n = 7, 13, 21 and 31 that makes a projective plane, with n = K (K - 1) + 1.
//
// Luk & Wong, "Two New Quorum Based Algorithms for Distributed Mutual Exclusion", 1997.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/base/ids.h"

namespace coterie::exclusion {

inline constexpr uint64_t request_sets_max = 31;  // the smallest sets are found by trying all

// For the nodes 1 to `nodes`, in that order; each set begins with its own node.
// REQUIRES: 1 <= nodes <= request_sets_max
std::vector<std::vector<NodeId>> request_sets(uint64_t nodes);

}  // namespace coterie::exclusion
