// A client keeps a large value of each type, and reads and changes them at random places. It runs with
// Plan::tiny_blocks, where they have many blocks, and beside the cold keys of a sharded run, where they change while
// their slot moves. connection_check.h compares each reply with that of the oracle.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "coterie/tools/trial/clients/further_clients.h"
#include "coterie/tools/workload/data_shape.h"

namespace coterie::trial {

class CollectionClient : private TimedClients {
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

  const workload::DataShape shape_;
  std::string key_prefix_;
  std::optional<SimClient> connection_;
};

}  // namespace coterie::trial
