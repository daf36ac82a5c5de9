// The part of a trial that a plan with shards adds: the operator who shards the cluster and keeps its
// slots and replicas moving, the workloads across groups, and the checks at rest.
// docs/internals/testing/shards.md lists them.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/tools/trial/cluster/watched_groups.h"
#include "coterie/tools/trial/shards/shard_operator.h"
#include "coterie/tools/workload/list_append.h"

namespace coterie::trial {

class Sharding {
 public:
  // Says what the trial still waits for; none: nothing.
  using Missing = std::function<std::optional<std::string>()>;
  // Runs the trial until nothing is missing. False, here and below: the trial has failed.
  using Await = std::function<bool(const Missing&)>;

  // All that it refers to outlives it.
  Sharding(TalkSetting setting, const GroupReplicas& groups, WatchedGroups& watched, Await await);
  ~Sharding();  // not inline, because the labs in the browser are linked without this module

  // REQUIRES: client.across is not `lists`, whose clients have scripts
  std::unique_ptr<Runner> talk(uint32_t number, const PlannedClient& client);
  workload::ListAppend& lists() { return lists_; }
  void move_to(const std::vector<NodeId>& nodes);

  // In this order.
  bool set_up();
  void start() { operator_.start(); }
  void finish();
  bool settle();
  bool close() { return for_each_workload(&Workload::close); }
  void lose_a_majority();

  const std::string& wrong() const { return setting_.wrong; }  // empty: nothing is
  bool vacuous() const { return !slots_have_moved_; }
  uint64_t changes() const { return operator_.acknowledged(); }

 private:
  bool for_each_workload(void (Workload::*action)(Talk&));
  bool await_steward();

  TalkSetting setting_;
  const GroupReplicas& groups_;
  WatchedGroups& watched_;
  const Await await_;
  ShardOperator operator_{setting_, groups_};
  workload::ListAppend lists_{{.lists = setting_.plan.keys + 2}};
  std::map<ShardClientKind, std::unique_ptr<Workload>> workloads_;
  Talk steward_;  // sets the workloads up, and closes them
  bool slots_have_moved_ = false;
};

}  // namespace coterie::trial
