// See readiness_check.h.
#include "coterie/tools/trial/cluster/readiness_check.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/node/testing/inspect.h"
#include "coterie/tools/trial/cluster/served_node.h"

namespace coterie::trial {

namespace {
// A node compares its reach with that of its peers for up to five seconds.
constexpr Duration readiness_patience = seconds(10);

std::string why_not_ready(sim::Simulation& simulation, NodeId node) {
  const ServedNode* served = served_at(simulation, node);
  return served == nullptr ? "it does not run" : served->sharded()->not_ready_reason();
}

// Such a node needs no peer to serve that group.
bool is_only_voter_of_a_group(sim::Simulation& simulation, NodeId node) {
  const ServedNode& served = *served_at(simulation, node);
  return std::ranges::any_of(served.groups(), [&](GroupId group) {
    return node::inspect(served.group(group))->raft().membership().majority() == 1;
  });
}
}  // namespace

bool check_readiness(sim::Simulation& simulation, const Plan& plan, const GroupReplicas& groups,
                     const std::vector<NodeId>& serving, const FaultyMinority::Await& await) {
  const auto somebody_is_not_ready = [&]() -> std::optional<std::string> {
    for (const NodeId node : serving) {
      if (const std::string reason = why_not_ready(simulation, node); !reason.empty())
        return fmt::format("in the healed cluster, node {} is not ready: {}", node, reason);
    }
    return {};
  };
  if (!await(somebody_is_not_ready, readiness_patience)) return false;
  Random random(mix_seed(plan.seed, 4'911));
  const NodeId node = random.chance(0.5) ? serving[random.below(serving.size())]
                                         : groups.some_leader(random.next()).value_or(serving[0]);
  if (random.chance(0.85) || is_only_voter_of_a_group(simulation, node)) return true;
  simulation.partition({node});
  const auto stays_ready = [&]() -> std::optional<std::string> {
    if (!why_not_ready(simulation, node).empty()) return {};
    return fmt::format("node {} is cut off from all others, and stays ready", node);
  };
  if (!await(stays_ready, readiness_patience)) return false;
  simulation.heal();
  return await(somebody_is_not_ready, readiness_patience);
}

}  // namespace coterie::trial
