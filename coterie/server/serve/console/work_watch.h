// Runs a node's scan of the recipes (server/monitor/work_scan.h), and asks the other nodes for theirs.
// Only a request begins a walk or a question, so a cluster that nobody watches spends nothing. A request is
// answered at once, from what is known.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "coterie/server/host/node.h"
#include "coterie/server/monitor/cluster_work.h"
#include "coterie/server/monitor/work_json.h"
#include "coterie/server/monitor/work_scan.h"
#include "coterie/server/net/net_world.h"

namespace coterie::state {
struct Account;
}

namespace coterie::server {

class Hub;

class WorkWatch {
 public:
  // All outlive it. It answers the hub's questions and COTERIE STATUS WORK as long as the node has turns.
  WorkWatch(world::NetWorld& world, const node::Node& node, Hub& hub);
  ~WorkWatch() { world_.cancel(timer_); }
  WorkWatch(const WorkWatch&) = delete;
  WorkWatch& operator=(const WorkWatch&) = delete;

  monitor::WorkMetrics metrics();  // of this node's replicas
  // Of the whole cluster, as monitor::work_json_fields(). `reader` is nullptr if no name may be shown.
  std::string json_fields(const state::Account* reader, monitor::WorkDetail detail);

 private:
  std::string status(const state::Account* account);
  std::optional<Payload> on_question(const std::vector<std::string>& words);
  bool on_answers(uint64_t ticket, const std::vector<Payload>& answers);
  monitor::WorkScan::Replicas replicas() const;
  std::vector<uint64_t> groups_with_slots() const;
  void step(const monitor::WorkScan::Replicas& held);
  std::vector<monitor::GroupWork> own_report();

  world::NetWorld& world_;
  const node::Node& node_;
  Hub& hub_;
  world::TimerId timer_ = 0;
  uint64_t ticket_ = 0;  // of the open question
  monitor::WorkScan scan_;
  monitor::ClusterWork cluster_;
};

}  // namespace coterie::server
