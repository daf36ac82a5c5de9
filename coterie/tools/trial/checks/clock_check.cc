// See clock_check.h.
#include "coterie/tools/trial/checks/clock_check.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::trial {

std::optional<std::string> ClockCheck::look(const std::vector<const raft::Raft*>& machines) {
  constexpr int64_t drift_ms_max = 250;
  const int64_t true_ms = simulation_.options().clock.start.ms + simulation_.now().ms_floor();
  for (const NodeId node : simulation_.touched()) {
    const int64_t ahead_ms = simulation_.node(node).now().wall.ms - true_ms;
    if (ahead_ms <= most_ahead_ms_[node]) continue;
    most_ahead_ms_[node] = ahead_ms;
    for (const auto& [other, other_ms] : most_ahead_ms_) {
      if (other != node) allowed_ms_ = std::max(allowed_ms_, std::min(ahead_ms, other_ms));
    }
  }
  for (const raft::Raft* machine : machines) {
    // A node in a long turn has already seen the time at which that turn will end.
    if (machine->role() != raft::Role::leader || simulation_.node(machine->node()).is_working())
      continue;
    if (machine->membership().voters() == 1)
      allowed_ms_ = std::max(allowed_ms_, most_ahead_ms_[machine->node()]);
    const Entry* newest = machine->entry_at(machine->last_index());
    if (newest == nullptr || newest->stamp_ms - true_ms <= allowed_ms_ + drift_ms_max) continue;
    return fmt::format(
        "node {} stamps entry {} with a time {} ms ahead, but no two clocks were more than {} ms "
        "ahead",
        machine->node(), newest->index, newest->stamp_ms - true_ms, allowed_ms_);
  }
  return std::nullopt;
}

}  // namespace coterie::trial
