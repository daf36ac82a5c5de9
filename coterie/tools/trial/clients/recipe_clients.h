// The clients of a run with recipes (Plan::recipes). They load the function libraries and call them as
// the fronts do: under ONCE, and blocking between the calls. Now and then one dies in the middle, or
// pauses beyond its lease. The judges of recipes/judges.h follow the calls as the log executes them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coterie/tools/sim/simulation.h"
#include "coterie/tools/trial/checks/oracle.h"
#include "coterie/tools/trial/plan/plan.h"
#include "coterie/tools/trial/recipes/judges.h"

namespace coterie::trial {

class GroupReplicas;
class RecipeClient;

class RecipeClients {
 public:
  // `edit`, if there, may change the source of each library before it is loaded. All outlive this.
  RecipeClients(sim::Simulation& simulation, const Plan& plan, Oracle& oracle,
                const std::function<void(std::string&)>& edit);
  ~RecipeClients();

  void start();
  void finish();  // they send nothing more
  void move_to(const std::vector<NodeId>& nodes);
  // A job's write must have been made as often as an acknowledgement was accepted.
  std::optional<std::string> check(const GroupReplicas& groups) const;
  bool vacuous() const { return judges_.size() < 3; }

 private:
  void executed(const workload::model::Command& command, const resp::Value& reply, int64_t now_ms);
  void committed(const LoggedTransaction& transaction);

  Oracle& oracle_;
  std::vector<std::unique_ptr<RecipeClient>> clients_;
  std::map<std::string, std::unique_ptr<RecipeJudge>> judges_;  // by the key of the object
  std::set<std::string> woken_;                                 // by the call that is executed
  int64_t acknowledged_jobs_ = 0;
};

}  // namespace coterie::trial
