// The last minutes of the whole cluster: the samples and events of all nodes, joined as they arrive. All
// times are of this node's monotonic clock.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "coterie/server/monitor/events.h"
#include "coterie/server/monitor/history.h"

namespace coterie::monitor {

inline int64_t second_of(Instant at) { return at.ns / History::interval.ns; }

struct ClusterSecond {
  struct Requests {
    double per_second = 0;
    std::optional<Duration> median = {}, p99 = {};  // none: there was no request
    Latencies latencies = {};
  };
  struct OfNode {
    NodeId node;
    double requests_per_second = 0;
    double cores = 0;  // that the process has kept busy
    uint64_t resident_bytes = 0;
  };

  Requests reads, writes;
  double errors_per_second = 0;
  double syncs = 0, sync_seconds = 0;
  Duration lag;                  // the highest that any node could tell
  uint64_t counted_bytes = 0;    // likewise
  uint64_t members = 0;          // that the cluster had
  std::vector<OfNode> of_nodes;  // those whose sample is included
};

// What one node or several have noticed.
struct ClusterEvent : Event {
  std::vector<NodeId> seen_by;  // in ascending order
};

class ClusterHistory {
 public:
  // Nodes notice the same thing at slightly different times.
  static constexpr Duration same_event_within = seconds(5);

  // A second sample of a node for the same second is ignored.
  void add(NodeId node, int64_t second, const Sample& sample);
  void add(NodeId node, Event event);
  // Forgets the seconds that are older than a node's own history, and any that lie in the future.
  void trim(Instant now);

  const std::map<int64_t, ClusterSecond>& seconds_known() const { return seconds_; }
  const std::deque<ClusterEvent>& events() const { return events_; }  // the newest first

 private:
  std::map<int64_t, ClusterSecond> seconds_;
  std::deque<ClusterEvent> events_;
};

}  // namespace coterie::monitor
