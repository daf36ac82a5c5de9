// With Plan::tiny_blocks, a client keeps a list, a hash, a set and a sorted set of many blocks each, and reads and
// changes them at random places. connection_check.h compares each reply with that of the oracle, which has no
// blocks.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "coterie/tools/trial/checks/oracle.h"
#include "coterie/tools/trial/cluster/sim_client.h"
#include "coterie/tools/trial/plan/plan.h"
#include "coterie/tools/workload/data_shape.h"

namespace coterie::trial {

class CollectionClient {
 public:
  CollectionClient(sim::Simulation& simulation, const Plan& plan, Oracle& oracle);

  // It works for the plan's duration, if the plan has it.
  void start();

 private:
  void keep_sending();
  void send(std::vector<std::string> words);
  void replace_large_element();
  std::vector<std::string> draw();
  std::string draw_name();

  sim::Simulation& simulation_;
  const Plan& plan_;
  Oracle& oracle_;
  const workload::DataShape shape_;
  Random random_;
  Instant end_;
  std::optional<SimClient> connection_;
};

}  // namespace coterie::trial
