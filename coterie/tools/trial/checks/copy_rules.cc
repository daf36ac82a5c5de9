// See copy_rules.h.
#include "coterie/tools/trial/checks/copy_rules.h"

#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/changes/view_figures.h"

namespace coterie::trial {

std::optional<std::string> CopyRules::look(const node::Replica& replica) {
  const raft::Raft& raft = replica.raft();
  const Seen now{raft.incarnation(), replica.pressure() == node::MemoryPressure::critical,
                 replica.snapshotter().files().holds_frozen_state(), replica.state().applied(),
                 raft.snapshot().index};
  const Seen before = std::exchange(seen_[raft.node()], now);
  if (!before.critical || !now.critical || before.incarnation != now.incarnation ||
      before.snapshot != now.snapshot || before.applied == now.applied)
    return {};
  if (before.frozen && now.applied > before.applied.next())
    return fmt::format("node {} is short of memory, but does not wait for its snapshot",
                       raft.node());
  if (state::view_figures(replica.state().data()).pinned_bytes > 0)
    return fmt::format("node {} is short of memory, but keeps old values for a view", raft.node());
  return {};
}

}  // namespace coterie::trial
