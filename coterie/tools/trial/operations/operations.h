// The part of a trial that the workloads of workloads.h add, with clients for each that the plan has.
#pragma once

#include <memory>
#include <vector>

#include "coterie/tools/trial/shards/sharding.h"

namespace coterie::trial {

class Operations {
 public:
  static bool are_in(const Plan& plan) {
    return plan.backups || plan.chores || plan.erasures || plan.imports || plan.kills ||
           plan.knobs.cold_keys > 0 || plan.knobs.ceiling_kib > 0;
  }

  // Adds its clients to `runners`. All that it refers to outlives it.
  Operations(TalkSetting setting, const GroupReplicas& groups, WatchedGroups& watched,
             Sharding::Await await, std::vector<std::unique_ptr<Runner>>& runners);
  ~Operations();  // not inline, because the labs in the browser are linked without this module

  // Before the faults, and when all is healed. False: the trial has failed.
  bool set_up(const std::vector<NodeId>& nodes) { return for_each(&Workload::set_up, nodes); }
  bool close(const std::vector<NodeId>& nodes) { return for_each(&Workload::close, nodes); }

  const std::string& wrong() const { return setting_.wrong; }  // empty: nothing is

 private:
  bool for_each(void (Workload::*action)(Talk&), const std::vector<NodeId>& nodes);

  TalkSetting setting_;
  const Sharding::Await await_;
  std::vector<std::unique_ptr<Workload>> workloads_;
  Talk steward_;
};

}  // namespace coterie::trial
