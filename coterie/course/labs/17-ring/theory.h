// What hashing does to keys, if hashes are uniform and independent. Nothing here is used by the
// experiments.
#pragma once

#include <cstdint>

namespace coterie::labs::sharding {

// The share of keys whose hash leaves another remainder by `after` than by `before`.
double moved_by_modulo(uint32_t before, uint32_t after);

// The mean of the largest share on a ring, as a multiple of an equal share. The arcs between random
// points are distributed as exponential values divided by their sum (Pyke, "Spacings", 1965), so
// this is the mean of the largest of `nodes` Erlang values, each with mean 1.
// REQUIRES: 1 <= virtual_nodes <= 400
double fullest_on_ring(uint32_t nodes, uint32_t virtual_nodes);

}  // namespace coterie::labs::sharding
