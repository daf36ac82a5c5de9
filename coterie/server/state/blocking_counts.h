// What INFO says about the requests of one node's clients that wait in the state (waiters.h).
#pragma once

#include "coterie/base/ids.h"
#include "coterie/server/state/requests/waiters.h"

namespace coterie::state {

class State;

BlockingCounts blocking_counts(const State& state, NodeId node);

}  // namespace coterie::state
