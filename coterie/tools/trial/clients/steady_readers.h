// Readers that keep arriving at every node while earlier reads are stuck there (Plan::readers). The
// other clients wait for their replies, so a node that has been cut off gets no new read just when it
// is most likely to answer from an old state. promises.h judges the replies. With shards a node's
// own state says nothing, so they read the key that has changed last, and connection_check.h judges.
#pragma once

#include <deque>
#include <map>

#include "coterie/tools/trial/clients/further_clients.h"

namespace coterie::trial {

class SteadyReaders : private TimedClients {
 public:
  SteadyReaders(sim::Simulation& simulation, const Plan& plan, Promises& promises, Oracle& oracle);

  // They read for the plan's duration, if the plan has them.
  void start();

 private:
  void read_at(NodeId node);

  Promises& promises_;
  std::map<NodeId, std::deque<SimClient>> connections_;
};

}  // namespace coterie::trial
