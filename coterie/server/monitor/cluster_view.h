// What one node knows of all nodes, from their reports (docs/decisions/0054-metrics-and-console.md). Their past is
// kept. What a node says of its present is dropped as soon as it stops answering.
//
// No two clocks are compared. A report tells the time of its sender, and its samples and events are
// placed by their age at that time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "coterie/server/monitor/cluster_history.h"
#include "coterie/server/monitor/node_report.h"

namespace coterie::monitor {

class ClusterView {
 public:
  // How often the others are asked. Without a viewer this only saves a node's past before it dies.
  static constexpr Duration watched_interval = seconds(1), unwatched_interval = seconds(5);
  static constexpr Duration answer_timeout = milliseconds(1'500);

  ReportRequest request(bool wants_tasks) const;
  // The end of a question that was asked at `asked_at`, also of one that nobody could be asked. Answers
  // that are no reports of other members are ignored.
  void take_answers(const std::vector<Payload>& answers, Instant asked_at,
                    const node::NodeStatus& own);
  void take_own(NodeReport report);
  bool lacks_samples() const { return lacks_samples_; }  // that the last answers had no room for

  // nullptr: it does not answer. The report of the node itself has no state.
  const NodeReport* report_of(const node::MemberStatus& member, Instant now) const;
  // Later seconds still lack the samples of nodes that answer, so their sums would be too low.
  int64_t last_complete_second(const node::NodeStatus& own, Instant now) const;
  const ClusterHistory& history() const { return history_; }

 private:
  struct Source {
    ReportCursor cursor;
    Duration offset;  // from its clock to this node's
    Instant asked_at;
    std::optional<int64_t> last_second;
    NodeReport report;  // without its past
  };

  void take(NodeReport report, Instant asked_at);

  std::map<NodeId, Source> sources_;
  ClusterHistory history_;
  Instant asked_at_;  // the last question that has ended
  bool lacks_samples_ = false;
};

}  // namespace coterie::monitor
