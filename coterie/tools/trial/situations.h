// The situations that a run has been in: which rare paths were taken, and in what condition the
// nodes were, while which faults were under way; and which conditions met on two nodes. Bugs live
// where such things meet. So the test run has few seeds, chosen by the situations that they reach
// (tests/sim/seeds.txt).
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/raft/raft.h"
#include "coterie/tools/sim/simulation.h"

namespace coterie::trial {

class Situations {
 public:
  // A number for each; the same in all processes of one program.
  using Situation = uint32_t;

  Situations();
  // After an event, with the machines that it may have changed. `faults`: of each kind of fault
  // that is under way the bit, as FaultKind counts them.
  void look(sim::Simulation& simulation, const std::vector<const raft::Raft*>& machines,
            uint64_t faults);
  const std::set<Situation>& seen() const { return seen_; }

 private:
  struct Path {
    const std::atomic<uint64_t>* count;
    uint64_t before;
  };
  struct Node {
    uint32_t conditions = 0;
    uint64_t truncations = 0;
  };

  uint32_t conditions_of(sim::Simulation& simulation, const raft::Raft& machine);
  void add(uint32_t what, uint32_t with, uint64_t faults);

  std::vector<Path> paths_;
  std::map<NodeId, Node> nodes_;
  std::set<Situation> seen_;
};

}  // namespace coterie::trial
