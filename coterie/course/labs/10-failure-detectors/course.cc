// See course.h.
#include "coterie/course/labs/10-failure-detectors/course.h"

namespace coterie::labs {

bool CourseDetector::is_alive(NodeId node, WallTime now) const {
  const auto last = last_heartbeat_.find(node);
  return last != last_heartbeat_.end() && now.ms - last->second.ms < timeout_.ms();
}

CourseMonitor::CourseMonitor(const std::vector<NodeId>& peers, Duration interval, WallTime now)
    : timeout_(interval * 3) {
  for (const NodeId peer : peers) last_seen_[peer] = now;
}

std::vector<NodeId> CourseMonitor::check_failures(WallTime now) const {
  std::vector<NodeId> failed;
  for (const auto& [peer, last_seen] : last_seen_)
    if (now.ms - last_seen.ms > timeout_.ms()) failed.push_back(peer);
  return failed;
}

}  // namespace coterie::labs
