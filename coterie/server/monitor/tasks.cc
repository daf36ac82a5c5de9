// See tasks.h.
#include "coterie/server/monitor/tasks.h"

#include <algorithm>
#include <tuple>

namespace coterie::monitor {

std::vector<Task> whole_tasks(const std::vector<Task>& parts, uint64_t indexed_keys) {
  std::map<std::tuple<Task::Kind, NodeId, GroupId, uint64_t, std::string>, Task> by_name;
  for (const Task& part : parts) {
    if (part.kind > Task::Kind::move) continue;
    const auto [at, is_new] =
        by_name.try_emplace({part.kind, part.node, part.group, part.number, part.name}, part);
    if (is_new) continue;
    at->second.left += part.left;
    at->second.total += part.total;
    at->second.sent_bytes += part.sent_bytes;
  }
  std::vector<Task> all;
  all.reserve(by_name.size());
  for (auto& [name, task] : by_name) {
    if (task.kind == Task::Kind::index) task.total = indexed_keys;
    task.total = std::max(task.total, task.left);
    all.push_back(std::move(task));
  }
  return all;
}

std::vector<Task> MoveTasks::follow(const node::ShardHealth* shards) {
  if (shards == nullptr) return {};
  std::vector<Task> parts;
  parts.reserve(shards->moves.size());
  for (const node::MoveHealth& move : shards->moves) {
    parts.push_back({.kind = Task::Kind::move,
                     .group = move.from,
                     .number = move.to.value,
                     .left = move.slots});
  }
  std::vector<Task> moves = whole_tasks(parts, 0);
  auto before = std::exchange(totals_, {});
  for (Task& move : moves) {
    const std::pair groups(move.group, move.number);
    totals_[groups] = move.total = std::max(move.total, before[groups]);
  }
  return moves;
}

}  // namespace coterie::monitor
