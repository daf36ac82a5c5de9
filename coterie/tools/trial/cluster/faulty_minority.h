// The last phase of a run with Plan::faulty_minority. When the groups have quiesced, a minority of the nodes
// fails, a leader among them. Usually they freeze with open links, so only their silence tells. Every other node
// must then read and write in each group that has kept a majority, and across these groups. So must the faulty
// nodes when the fault ends.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coterie/tools/trial/cluster/group_replicas.h"
#include "coterie/tools/trial/cluster/sim_client.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

class FaultyMinority {
 public:
  // Says what the trial still waits for; none: nothing.
  using Missing = std::function<std::optional<std::string>()>;
  // Runs the trial until nothing is missing, or fails it after the given time. False: the trial has failed.
  using Await = std::function<bool(const Missing&, Duration)>;

  // All three outlive it.
  FaultyMinority(sim::Simulation& simulation, const Plan& plan, const GroupReplicas& groups)
      : simulation_(simulation), groups_(groups), random_(mix_seed(plan.seed, 4'910)) {}

  // `serving`: the members that take clients. REQUIRES: no fault lasts, and the data groups are quiescent
  void check(const std::vector<NodeId>& serving, const Await& await);

 private:
  using Words = std::vector<std::string>;
  enum class Fault { freeze, cut, death, full_disk };
  struct Probe {
    SimClient client;
    Words words;
    std::string last_answer = "no answer";
    bool is_served = false;
  };

  bool keeps_majority(GroupId group) const;
  void choose_nodes(const std::vector<NodeId>& serving);
  void set_fault(bool is_on);
  std::vector<Words> requests() const;
  void ask(NodeId node, const std::vector<Words>& requests);
  void insist(Probe& probe);
  std::optional<std::string> unserved(std::string_view situation) const;

  sim::Simulation& simulation_;
  const GroupReplicas& groups_;
  Random random_;
  Fault fault_ = Fault::freeze;
  std::set<NodeId> faulty_;
  std::deque<Probe> probes_;
};

}  // namespace coterie::trial
