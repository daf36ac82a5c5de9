// What INFO says about the requests of one node's clients that wait in the state (waiters.h).
#pragma once

#include <cstdint>

#include "coterie/base/ids.h"

namespace coterie::state {

class State;

struct BlockingCounts {
  uint64_t keys = 0;            // that are waited for, each once
  uint64_t keys_of_groups = 0;  // of them those whose removal ends a wait (XREADGROUP)
  uint64_t with_timeout = 0;    // requests
};

// Costs a look at every waiting request of the cluster.
BlockingCounts blocking_counts(const State& state, NodeId node);

}  // namespace coterie::state
