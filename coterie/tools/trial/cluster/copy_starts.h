// Checks what a loss of power would leave, without disturbing the run (Plan::copy_starts). Just after a step of
// a disk, it copies that disk, cuts the copy's power, and starts a node from it. No peer can hide a loss there:
//
// - The node starts, takes nothing for damaged, and finds all stored values.
// - Each snapshot, with its increments, loads as the state that the committed entries lead to.
// - The log has the committed entries that the running node takes for durable.
//
// If increments refer to tiny blocks, a copy is also started after every third new snapshot, on average.
//
// Some copies also get a flipped bit in a snapshot. They may fail in any way, but must not load a wrong state.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "coterie/tools/trial/cluster/protocol_step.h"
#include "coterie/tools/trial/cluster/watched_groups.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

class CopyStarts {
 public:
  using Reason = std::optional<std::string>;

  // All three outlive it. `is_damaged`: a fault has taken data from that node.
  CopyStarts(sim::Simulation& simulation, const Plan& plan, const WatchedGroups& watched,
             std::function<bool(NodeId)> is_damaged);

  void on_step(const ProtocolStep& step);
  const Reason& broken() const { return broken_; }

 private:
  bool has_new_increment(NodeId node);
  Reason start_copy_of(NodeId node);
  bool damage_a_snapshot(sim::SimDisk& disk);
  Reason compare(GroupId group, const node::Group& copy, const node::Group& running,
                 bool was_damaged) const;

  sim::Simulation& simulation_;
  const WatchedGroups& watched_;
  const std::function<bool(NodeId)> is_damaged_;
  Random random_;
  StepPicker picker_;
  int left_;
  const bool follows_increments_;
  std::map<NodeId, Index> snapshots_;
  std::set<NodeId> once_damaged_;  // until a copy has shown them to be healed
  Reason broken_;
};

}  // namespace coterie::trial
