// A group is prepared once. Each node gets a folder that holds all it needs, so a node cannot be
// restarted under another number, or among other peers.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "coterie/course/algorithm_runner/participant.h"

namespace coterie::algorithm_runner {

struct Plan {
  const Algorithm* algorithm = nullptr;
  std::vector<std::string> addresses = {};  // HOST:PORT of node 1, 2 ...
  std::string file = {};                    // its content
};

// The first record of a journal.
struct Setup {
  uint64_t group = 0;  // random; every frame begins with it
  NodeId self = {};
  std::string algorithm = {};
  std::vector<std::string> addresses = {};
  uint64_t file_digest = 0;
};

// Fault::invalid names the range.
Result<void> check_node_count(const Algorithm& algorithm, uint64_t nodes);

std::string folder_of(const std::string& dir, NodeId node);

// Makes the nodes' folders in `dir`. If they were made for the same plan before, they stay as they
// are. Fault::invalid: they were made for another plan.
Result<void> prepare_group(const Plan& plan, const std::string& dir);

// Faults as Journal::read.
Result<Setup> read_setup(const std::string& folder);

}  // namespace coterie::algorithm_runner
