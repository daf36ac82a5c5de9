// Keys are placed by the schemes of coterie/course/algorithms/placement before and after a change of the
// nodes, and the owners are compared. A table of orders is placed by hash and by ranges.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs::sharding {

enum class Scheme : uint8_t {
  modulo,
  ring,
  ring_by_index,  // a mistake: a node's positions come from its index in the list, not from its id
  rendezvous,
  jump,
};

std::vector<NodeId> nodes_from(uint32_t first, uint32_t last);

struct Trials {
  uint32_t virtual_nodes = 1;
  uint64_t count = 1;  // each has other positions and other keys
  uint64_t seed = 1;
};

struct Moves {
  lab::Sample percent;    // of the keys, for each trial
  uint64_t needless = 0;  // keys that moved between two nodes that are there before and after
};
// REQUIRES: both lists are sorted and not empty
Moves observe_moves(Scheme scheme, const std::vector<NodeId>& before,
                    const std::vector<NodeId>& after, const Trials& trials);

// The largest share on each ring, as a multiple of an equal share.
lab::Sample observe_fullest(uint32_t nodes, const Trials& trials);

enum class Layout : uint8_t { hashed, ranges_by_time, ranges_by_customer };

inline constexpr uint32_t orders_read = 10;
struct Accesses {
  lab::Share to_last_node;     // of the new orders
  double busiest = 0;          // the largest share that a node gets of them
  lab::Sample customer_nodes;  // that hold `orders_read` orders of one customer
  lab::Sample period_nodes;    // that hold as many successive orders
};
// Ranges are cut so that each node has equally many old orders; then new ones are written.
Accesses observe_orders(Layout layout, uint32_t nodes, uint64_t new_orders, uint64_t seed);

}  // namespace coterie::labs::sharding
