// One wrong clock moves nothing: log time is never further ahead of the true time than the wall clocks
// of two nodes have been. Only a lone voter may follow its own clock.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/raft/raft.h"
#include "coterie/tools/sim/simulation.h"

namespace coterie::trial {

class ClockCheck {
 public:
  // `simulation` outlives it.
  explicit ClockCheck(sim::Simulation& simulation) : simulation_(simulation) {}

  // After each event, with the machines that it may have changed. Returns what is wrong, if anything.
  std::optional<std::string> look(const std::vector<const raft::Raft*>& machines);

 private:
  sim::Simulation& simulation_;
  std::map<NodeId, int64_t> most_ahead_ms_;
  int64_t allowed_ms_ = 0;
};

}  // namespace coterie::trial
