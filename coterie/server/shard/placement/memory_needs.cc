// See memory_needs.h.
#include "coterie/server/shard/placement/memory_needs.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/shard/groups/group_status.h"
#include "coterie/server/shard/placement/slot_plan.h"

namespace coterie::shard {

namespace {

std::set<GroupId> groups_planned_on(const state::ShardMap& map, NodeId node) {
  std::set<GroupId> groups;
  for (const state::GroupRecord& group : map.groups) {
    if (std::ranges::count(group.nodes, node) > 0) groups.insert(group.id);
  }
  return groups;
}

}  // namespace

MemoryNeeds::MemoryNeeds(const state::ShardMap& map, const ClusterFacts& facts)
    : peaks_(bytes_after_moves(map, facts)) {
  for (auto& [group, peak] : peaks_) {
    present_[group] = facts.bytes_of(group);
    peak = std::max(peak, present_[group]);
    arriving_[group];
  }
  for (const state::SlotMove& move : map.moves)
    arriving_[move.to][move.from] += moving_bytes(map, facts, move);
}

uint64_t MemoryNeeds::of_node(const std::set<GroupId>& groups) const {
  uint64_t sum = 0;
  for (const GroupId group : groups) {
    sum += present_.at(group);
    for (const auto& [source, bytes] : arriving_.at(group))
      sum += groups.contains(source) ? 0 : bytes;
  }
  return sum;
}

bool MemoryNeeds::fit(const std::set<GroupId>& groups, const NodeFacts& node) const {
  return node.memory_ceiling == 0 ||
         of_node(groups) <= ceiling_of_data_group(node.memory_ceiling, 1);
}

std::string mebibytes_text(uint64_t bytes) {
  return fmt::format("{:.1f} MiB", static_cast<double>(bytes) / (1 << 20));
}

Result<void> check_memory(const state::ShardMap& map, const state::ShardMap& next,
                          const ClusterFacts& facts) {
  const MemoryNeeds before(map, facts), needs(next, facts);
  for (const NodeFacts& node : facts.nodes) {
    const std::set<GroupId> groups = groups_planned_on(next, node.id);
    if (needs.fit(groups, node) ||
        needs.of_node(groups) <= before.of_node(groups_planned_on(map, node.id)))
      continue;
    const GroupId largest =
        std::ranges::max(groups, {}, [&](GroupId group) { return needs.of_group(group); });
    return fail(
        Fault::refused,
        fmt::format(
            "node {} has no room: group {} would hold about {}, the node's groups would need {} "
            "together, and its memory ceiling allows {}. Add nodes, or give that one more memory",
            node.id, largest, mebibytes_text(needs.of_group(largest)),
            mebibytes_text(needs.of_node(groups)),
            mebibytes_text(ceiling_of_data_group(node.memory_ceiling, 1))));
  }
  return {};
}

}  // namespace coterie::shard
