// Asks the other nodes for their reports, and answers their questions, so that every node's console shows
// the whole cluster (monitor/cluster_view.h). Nothing waits for an answer: a page shows what has arrived.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "coterie/server/host/node.h"
#include "coterie/server/monitor/cluster_view.h"
#include "coterie/server/net/net_world.h"

namespace coterie::server {

class Hub;

class ReportExchange {
 public:
  // All outlive it. A node without a console only answers: `asks` is false.
  ReportExchange(world::NetWorld& world, const node::Node& node, Hub& hub,
                 const monitor::History& history, const monitor::Events& events, bool asks);
  ~ReportExchange() { world_.cancel(timer_); }
  ReportExchange(const ReportExchange&) = delete;
  ReportExchange& operator=(const ReportExchange&) = delete;

  // After each reading that the history and the events have been given, the first one before any turn.
  void on_sample();
  // Somebody looks. For the next seconds the others are asked more often, and for their tasks too.
  const monitor::ClusterView& watch();
  const std::vector<monitor::Task>& own_tasks();  // found anew at most once for each sample

 private:
  monitor::NodeReport past_for(const monitor::ReportRequest& request) const;
  std::optional<Payload> answer(const std::vector<std::string>& words);
  void ask_at(Instant when);
  void ask();
  void take(const std::vector<Payload>& answers);

  world::NetWorld& world_;
  const node::Node& node_;
  Hub& hub_;
  const monitor::History& history_;
  const monitor::Events& events_;
  const bool asks_;
  const Instant run_;
  monitor::ClusterView cluster_;
  std::optional<monitor::NodeState> state_;  // these two at the last sample, once they were needed
  std::optional<std::vector<monitor::Task>> tasks_;
  world::TimerId timer_ = 0;
  node::Ticket ticket_ = 0;  // 0: no question is under way
  Instant asked_at_, watched_until_;
};

}  // namespace coterie::server
