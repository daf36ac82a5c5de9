// Clients that send what the workloads leave out (Plan::visitors): questions about connections, subscriptions and
// the cluster, which a node answers itself or by asking the others. They send whole pipelines whatever the
// replies, and often hang up before the answer. Each pipeline ends with an ECHO, which shows a missing or surplus
// reply.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "coterie/tools/trial/checks/oracle.h"
#include "coterie/tools/trial/cluster/sim_client.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

class Visitors {
 public:
  Visitors(sim::Simulation& simulation, const Plan& plan, Oracle& oracle);

  // They come for the plan's duration, if the plan has them.
  void start();

 private:
  using Words = std::vector<std::string>;

  void visit();
  std::vector<Words> draw_pipeline(const std::string& name);
  void judge(const std::vector<Words>& pipeline, const std::vector<resp::Value>& replies);

  sim::Simulation& simulation_;
  const Plan& plan_;
  Oracle& oracle_;
  Random random_;
  Instant end_;
  std::deque<SimClient> connections_;
};

}  // namespace coterie::trial
