// What the controller puts right without being asked. See planner.h.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/shard/placement/planner.h"
#include "coterie/server/shard/placement/replica_plan.h"
#include "coterie/server/shard/placement/slot_plan.h"

namespace coterie::shard {

namespace {

// A map that was made without the planner has only its moves.
bool has_slot_plan(const state::ShardMap& map) {
  return std::ranges::any_of(map.groups, [](const auto& group) { return !group.planned.empty(); });
}

std::vector<state::SlotMove> moves_left(const state::ShardMap& map) {
  if (!has_slot_plan(map)) return map.moves;
  const auto is_as_planned = [](const auto& group) { return group.slots == group.planned; };
  if (std::ranges::all_of(map.groups, is_as_planned)) return {};
  return moves_towards(map, planned_owners(map));
}

// So many nodes rarely die together. More likely the network is split, and copying their data would
// overload the rest.
bool are_many_down(const state::ShardMap& map, const ClusterFacts& facts) {
  const auto down = std::ranges::count_if(facts.nodes, [&](const NodeFacts& node) {
    return !node.up && !groups_on(map, node.id).empty();
  });
  return static_cast<size_t>(down) > std::max<size_t>(1, facts.nodes.size() / 4);
}

// The group has no data yet, and its number is never used again, so its founders may have got anywhere.
void found_elsewhere(Repairs& repairs, const ClusterFacts& facts, GroupId old) {
  state::ShardMap next = repairs.map;
  state::GroupRecord group = *next.find(old);
  std::erase_if(next.groups, [&](const state::GroupRecord& one) { return one.id == old; });
  group.id = next.last_group = next.last_group.next();
  group.nodes = group.members = {};
  for (state::Pin& pin : next.pins) {
    if (pin.group == old) pin.group = group.id;
  }
  for (state::SlotMove& move : next.moves) {
    if (move.to == old) move.to = group.id;
  }
  state::GroupRecord& successor = next.groups.emplace_back(std::move(group));
  ReplicaPlan replicas(next, facts);
  const std::vector<NodeId>& founders = repairs.map.find(old)->founders;
  const Result<void> fitted = replicas.fit(successor);
  if (!fitted &&
      std::ranges::all_of(founders, [&](NodeId id) { return facts.find(id) != nullptr; })) {
    return repairs.problems.push_back(
        fmt::format("group {} cannot be founded before all of the nodes {} are up", old,
                    fmt::join(founders, ", ")));
  }
  // A founder that has left never comes back, so a majority of the copies will do for the start.
  if (!fitted && successor.nodes.size() <= successor.copies / 2) {
    return repairs.problems.push_back(
        fmt::format("group {} cannot be founded: add nodes, or start those that are down", old));
  }
  successor.founders = successor.nodes;
  std::ranges::sort(successor.founders);
  replicas.spread_leaders();
  repairs.notes.push_back(
      fmt::format("group {} could not be founded: group {} takes its place", old, successor.id));
  repairs.map = std::move(next);
}

// Why the node should lose its replica of the group; empty: it should not.
std::string_view why_replaced(const state::ShardMap& map, const state::GroupRecord& group,
                              const NodeFacts* node, bool is_overdue) {
  if (node == nullptr) return "has left the cluster";
  if (std::ranges::count(map.vacated, node->id) > 0) return "is being removed";
  if (node->up) return allows_zone(group, *node) ? "" : "is in none of the group's zones";
  return is_overdue ? "is down" : "";
}

void replace_nodes(Repairs& repairs, const ClusterFacts& facts, const std::set<NodeId>& overdue,
                   GroupId id) {
  for (const NodeId node : std::vector(repairs.map.find(id)->nodes)) {
    const std::string_view why =
        why_replaced(repairs.map, *repairs.map.find(id), facts.find(node), overdue.contains(node));
    if (why.empty()) continue;
    state::ShardMap next = repairs.map;
    state::GroupRecord& group = *next.find(id);
    ReplicaPlan replicas(next, facts);
    const size_t before = group.nodes.size();
    replicas.take_off(group, node);
    const Result<void> fitted = replicas.fit(group);
    // Without a successor the node keeps its place, as long as it can come back.
    const bool is_gone = facts.find(node) == nullptr && !group.nodes.empty();
    if (!fitted && group.nodes.size() < before && !is_gone) {
      repairs.problems.push_back(
          fmt::format("node {} {}, and cannot be replaced: {}", node, why, fitted.error().message));
      continue;
    }
    replicas.spread_leaders();
    repairs.notes.push_back(fmt::format("node {} {}: group {} moves to the nodes {}", node, why, id,
                                        fmt::join(group.nodes, ", ")));
    repairs.map = std::move(next);
  }
  state::GroupRecord& group = *repairs.map.find(id);
  if (group.nodes.size() >= group.copies) return;
  if (const Result<void> fitted = ReplicaPlan(repairs.map, facts).fit(group); !fitted)
    return repairs.problems.push_back(fitted.error().message);
  repairs.notes.push_back(fmt::format("group {} gets all its copies again, on the nodes {}", id,
                                      fmt::join(group.nodes, ", ")));
}

bool leads_outside_preferred_zone(const state::GroupRecord& group, const ClusterFacts& facts) {
  const auto is_preferred = [&](NodeId id) {
    return facts.is_up(id) && facts.find(id)->zone == facts.preferred_zone;
  };
  return !facts.preferred_zone.empty() && std::ranges::any_of(group.nodes, is_preferred) &&
         facts.is_up(group.nodes.front()) && !is_preferred(group.nodes.front());
}

}  // namespace

Repairs plan_repairs(const state::ShardMap& map, const ClusterFacts& facts,
                     const Overdue& overdue) {
  Repairs repairs{map};
  std::erase_if(repairs.map.vacated, [&](NodeId node) { return facts.find(node) == nullptr; });
  const bool many_down = are_many_down(map, facts);
  if (many_down && !overdue.nodes.empty())
    repairs.problems.emplace_back("no node is replaced while so many are down at once");
  for (const state::GroupRecord& group : map.groups) {
    if (group.id == state::control_group) continue;
    if (!group.identity) {
      if (!group.leaving && overdue.groups.contains(group.id))
        found_elsewhere(repairs, facts, group.id);
    } else if (has_majority(group, facts)) {
      replace_nodes(repairs, facts, many_down ? std::set<NodeId>() : overdue.nodes, group.id);
    } else {
      repairs.problems.push_back(fmt::format(
          "group {} has no majority: most of its nodes {}{} must be up", group.id,
          fmt::join(group.members, ", "), group.witness ? fmt::format(", {}", group.witness) : ""));
    }
  }
  if (std::ranges::any_of(map.groups, [&](const auto& group) {
        return leads_outside_preferred_zone(group, facts);
      }))
    ReplicaPlan(repairs.map, facts).spread_leaders();
  repairs.map.moves = moves_left(repairs.map);
  repairs.map.slots_planned = std::max(map.slots_planned, count_moving_slots(repairs.map.moves));
  if (!map.cause.empty() && pending_work(repairs.map, facts).empty()) {
    repairs.map.cause.clear();
    repairs.notes.emplace_back("the shard map is settled");
  }
  return repairs;
}

bool is_emptied(const state::ShardMap& map, const state::GroupRecord& group) {
  return group.leaving && group.repair != state::GroupRecord::Repair::recovered &&
         group.slots.empty() && group.planned.empty() &&
         std::ranges::count(map.moves, group.id, &state::SlotMove::to) == 0 &&
         std::ranges::count(map.pins, group.id, &state::Pin::group) == 0;
}

bool has_majority(const state::GroupRecord& group, const ClusterFacts& facts) {
  const std::vector<NodeId>& members = group.members.empty() ? group.founders : group.members;
  const auto up = std::ranges::count_if(members, [&](NodeId node) { return facts.is_up(node); });
  return static_cast<size_t>(up) + (facts.is_up(group.witness) ? 1 : 0) >
         (members.size() + (group.witness ? 1 : 0)) / 2;
}

std::vector<GroupId> groups_on(const state::ShardMap& map, NodeId node) {
  std::vector<GroupId> groups;
  for (const state::GroupRecord& group : map.groups) {
    const std::vector<NodeId>& holders = group.identity ? group.members : group.founders;
    if (std::ranges::count(group.nodes, node) + std::ranges::count(holders, node) > 0)
      groups.push_back(group.id);
  }
  return groups;
}

std::vector<std::string> pending_work(const state::ShardMap& map, const ClusterFacts& facts) {
  std::vector<std::string> pending;
  if (const uint64_t left = count_moving_slots(moves_left(map)); left > 0) {
    pending.push_back(fmt::format("{} of {} slots are still to be moved", left,
                                  std::max(left, map.slots_planned)));
  }
  for (const state::GroupRecord& group : map.groups) {
    if (group.repair != state::GroupRecord::Repair::none) {
      pending.push_back(fmt::format(
          "the slots of group {} are being checked after a loss, which may need all groups{}",
          group.id, group.id == state::control_group ? " and all members" : ""));
    }
    if (group.id == state::control_group) continue;
    const auto is_gone = [&](NodeId node) { return facts.find(node) == nullptr; };
    if (group.leaving) {
      pending.push_back(fmt::format("group {} is being removed", group.id));
    } else if (!group.identity) {
      pending.push_back(fmt::format("group {} is being founded", group.id));
    } else if (!std::ranges::is_permutation(group.nodes, group.members)) {
      pending.push_back(fmt::format("group {} is moving to the nodes {}", group.id,
                                    fmt::join(group.nodes, ", ")));
    } else if (std::ranges::any_of(group.nodes, is_gone)) {
      pending.push_back(fmt::format("group {} has lost a node", group.id));
    } else if (group.witness && (group.witness != facts.witness || !group.takes_witness())) {
      pending.push_back(fmt::format("the witness is leaving group {}", group.id));
    } else if (!group.witness && group.takes_witness() && facts.is_up(facts.witness)) {
      pending.push_back(fmt::format("the witness is joining group {}", group.id));
    }
  }
  return pending;
}

}  // namespace coterie::shard
