// Diagnoses a stall: when a trial is not live, this looks into the nodes and says which of them
// holds the others up, and by what; then the state of each.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/server/node/control/control_group.h"
#include "coterie/tools/sim/simulation.h"

namespace coterie::trial {

// The node that serves there, null when it is down or has not begun.
const node::ControlGroup* node_of(sim::Simulation& simulation, NodeId node);
// Its Raft machine, null when it has none.
const raft::Raft* raft_of(sim::Simulation& simulation, NodeId node);
// It is not damaged, and is one of so many voters and standbys.
bool is_full_member(const raft::Raft& raft, size_t members);

// Of these nodes, in a cluster that should have so many voters:
// "node 2 leads term 7 and cannot commit: node 3 does not answer its appends (has 12, next 13)".
std::string diagnose(sim::Simulation& simulation, const std::vector<NodeId>& nodes, size_t voters);
// One clause a node.
std::string standing(sim::Simulation& simulation, const std::vector<NodeId>& nodes);
// Tells of a node that the last event has touched, and that keeps taking turns in which nothing comes or goes.
// Such a node would keep a processor busy while it waits.
std::optional<std::string> spinning_node(sim::Simulation& simulation);

}  // namespace coterie::trial
