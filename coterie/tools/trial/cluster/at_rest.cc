// See at_rest.h.
#include "coterie/tools/trial/cluster/at_rest.h"

#include <fmt/format.h>

#include "coterie/server/node/control/control_group.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/tools/trial/cluster/stall.h"

namespace coterie::trial {

std::optional<std::string> differing_states(sim::Simulation& simulation,
                                            const std::vector<NodeId>& nodes) {
  const state::State& first = *node::live_state(node_of(simulation, nodes[0]));
  for (const NodeId node : nodes) {
    if (node::live_state(node_of(simulation, node))->digest() == first.digest()) continue;
    return fmt::format("nodes {} and {} hold different states at index {}", nodes[0], node,
                       first.applied());
  }
  return {};
}

std::optional<std::string> outdated_witness(sim::Simulation& simulation, NodeId witness,
                                            NodeId other) {
  const auto rules_at = [&](NodeId node) {
    const state::State& state = *node::live_state(node_of(simulation, node));
    return std::pair(state.users() != nullptr ? state.users()->encode() : "",
                     state.settings().maxmemory);
  };
  if (!witness || rules_at(witness) == rules_at(other)) return {};
  return "the witness does not get the current users and settings";
}

}  // namespace coterie::trial
