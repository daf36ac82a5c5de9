// The course's failure detectors, mistakes and all. They tell the time by the wall clock.
#pragma once

#include <cstddef>
#include <map>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"

namespace coterie::labs {

// BEGINNER, 7, and Comprehensive Introduction, 3 as PartitionHandler: a node that was never heard
// is dead.
class CourseDetector {
 public:
  explicit CourseDetector(Duration timeout) : timeout_(timeout) {}

  void on_heartbeat(NodeId node, WallTime now) { last_heartbeat_[node] = now; }
  bool is_alive(NodeId node, WallTime now) const;

 private:
  Duration timeout_;
  std::map<NodeId, WallTime> last_heartbeat_;
};

// BEGINNER, example 3: sends heartbeats, and counts as failed who was not seen for three intervals.
// As the course runs it nothing ever calls on_heartbeat().
class CourseMonitor {
 public:
  CourseMonitor(const std::vector<NodeId>& peers, Duration interval, WallTime now);

  void on_heartbeat(NodeId from, WallTime now) { last_seen_[from] = now; }
  std::vector<NodeId> check_failures(WallTime now) const;

 private:
  Duration timeout_;
  std::map<NodeId, WallTime> last_seen_;
};

}  // namespace coterie::labs
