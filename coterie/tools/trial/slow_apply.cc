// See slow_apply.h.
#include "coterie/tools/trial/slow_apply.h"

#include <utility>

#include "coterie/tools/trial/cluster/stall.h"

namespace coterie::trial {

node::NodeOptions with_slow_apply(node::NodeOptions options, const Plan& plan,
                                  sim::Simulation& simulation) {
  const Duration each = milliseconds(static_cast<int64_t>(plan.knobs.slow_apply_ms));
  const NodeId node = options.node;
  if (each.ns == 0 || node.value != 1 + plan.seed % plan.nodes) return options;
  options.replica.apply_bytes_a_turn = 1;
  options.replica.after_apply = [&simulation, node, each, until = Instant{0} + plan.duration,
                                 also =
                                     std::move(options.replica.after_apply)](const Entry& entry) {
    if (also) also(entry);
    const raft::Raft* raft = raft_of(simulation, node);
    if (simulation.now() < until && raft != nullptr && raft->role() != raft::Role::leader)
      simulation.node(node).work(each);
  };
  return options;
}

}  // namespace coterie::trial
