// The readers of a run with feeds (Plan::feeds), each with a connection of its own. What they do and check is
// in changes/.
#pragma once

#include <memory>
#include <vector>

#include "coterie/tools/trial/changes/feed_follower.h"
#include "coterie/tools/trial/cluster/sim_client.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

class FeedClients {
 public:
  FeedClients(sim::Simulation& simulation, const Plan& plan, Oracle& oracle);  // all outlive this

  void start();
  void finish() { finished_ = true; }  // they send nothing more
  void move_to(const std::vector<NodeId>& nodes);
  bool vacuous() const { return judge_.comparisons == 0; }

 private:
  void send(SimClient& connection, bool moves, const FeedFollower::Words& words,
            const FeedFollower::Then& then);

  ViewJudge judge_;
  Random random_;
  std::vector<NodeId> nodes_;
  std::vector<std::unique_ptr<SimClient>> connections_;
  std::vector<std::unique_ptr<FeedFollower>> followers_;
  bool finished_ = false;
};

}  // namespace coterie::trial
