// Cuts a node's power just after a step that changes several files: installing or making a snapshot,
// truncating the log, or learning of new members. A crash at a random time almost never falls between
// those writes. A second cut follows once the node has written again, to test what its recovery left.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "coterie/base/random.h"
#include "coterie/server/raft/raft.h"
#include "coterie/tools/trial/fault_injector.h"

namespace coterie::trial {

class Ambushes {
 public:
  // `simulation` and `faults` outlive it.
  Ambushes(sim::Simulation& simulation, FaultInjector& faults, uint64_t seed)
      : simulation_(simulation), faults_(faults), random_(mix_seed(seed, 4'101)) {}

  // After each event that may have changed the machine.
  void look(GroupId group, const raft::Raft& machine);

 private:
  struct Progress {
    uint64_t incarnation = 0, truncations = 0;
    Index snapshot, last, durable, membership;
  };

  static double chance_of_cut(const Progress& before, const Progress& now);
  void cut_within(NodeId node, Duration most);

  sim::Simulation& simulation_;
  FaultInjector& faults_;
  Random random_;
  std::map<std::pair<GroupId, NodeId>, Progress> progress_;
  std::map<std::pair<GroupId, NodeId>, uint64_t> cut_once_;  // in this incarnation
  int left_ = 4;  // so that the cluster also gets some work done
};

}  // namespace coterie::trial
