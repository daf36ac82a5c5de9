// See blocking_counts.h.
#include "coterie/server/state/blocking_counts.h"

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/state.h"

namespace coterie::state {

BlockingCounts blocking_counts(const State& state, NodeId node) {
  const std::vector<SessionId> sessions = state.sessions_of(node);  // one at most
  return sessions.empty() ? BlockingCounts{} : state.data().waiters.counts(sessions.front());
}

}  // namespace coterie::state
