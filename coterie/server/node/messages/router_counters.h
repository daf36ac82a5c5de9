// What the router of a sharded cluster's node has done since the node was started.
#pragma once

#include <cstdint>

namespace coterie::node {

struct RouterCounters {
  uint64_t routed = 0;        // commands that one group has executed
  uint64_t transactions = 0;  // across groups, committed
  uint64_t restarts = 0;      // attempts that met a lock, a moved slot or a resolver
  uint64_t escalations = 0;   // transactions that had to lock all groups
  uint64_t redirected = 0;    // commands that were sent again because a slot had moved
  uint64_t fetched_bytes = 0;
  uint64_t speculations = 0;  // how often the requests of a transaction were executed from the top
  uint64_t tried_steps = 0;   // by their owners, on a copy
  uint64_t resolved = 0;      // transactions of other coordinators that this node has ended
  uint64_t reads = 0;         // across groups; a pipeline counts once
  uint64_t read_fanouts = 0;
  uint64_t locking_reads = 0;  // those that had to take shared locks
};

}  // namespace coterie::node
