// See replica_plan.h.
#include "coterie/server/shard/placement/replica_plan.h"

#include <algorithm>
#include <tuple>

#include <fmt/format.h>

namespace coterie::shard {

namespace {

bool lists_node(const std::vector<NodeId>& nodes, NodeId node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

}  // namespace

bool allows_zone(const state::GroupRecord& group, const NodeFacts& node) {
  return group.zones.empty() || std::ranges::count(group.zones, node.zone) > 0;
}

ReplicaPlan::ReplicaPlan(state::ShardMap& map, const ClusterFacts& facts)
    : facts_(facts), needs_(map, facts) {
  std::map<std::string, size_t> numbers;
  for (const NodeFacts& node : facts.nodes) {
    Host& host = hosts_[node.id];
    host.facts = &node;
    host.machine = numbers.emplace(node.machine, numbers.size()).first->second;
    host.zone = numbers.emplace(node.zone, numbers.size()).first->second;
    host.takes_replicas =
        node.up && !node.drained && !node.read_replica && !lists_node(map.vacated, node.id);
  }
  for (state::GroupRecord& group : map.groups) {
    if (group.id == state::control_group) continue;
    groups_.push_back(&group);
    for (const NodeId node : group.nodes) {
      if (!hosts_.contains(node)) continue;
      hosts_.at(node).replicas += group.leaving ? 0 : 1;
      hosts_.at(node).groups.insert(group.id);
    }
  }
}

ReplicaPlan::Crowding ReplicaPlan::crowding(const state::GroupRecord& group, const Host& host,
                                            NodeId without) const {
  Crowding shared;
  for (const NodeId node : group.nodes) {
    const auto other = hosts_.find(node);
    if (node == without || other == hosts_.end()) continue;
    shared.first += other->second.machine == host.machine ? 1 : 0;
    shared.second += other->second.zone == host.zone ? 1 : 0;
  }
  return shared;
}

bool ReplicaPlan::has_room(const state::GroupRecord& group, const Host& host) const {
  if (host.facts->memory_ceiling == 0) return true;
  std::set<GroupId> groups = host.groups;
  groups.insert(group.id);
  return needs_.fit(groups, *host.facts);
}

bool ReplicaPlan::accepts(const state::GroupRecord& group, const Host& host) const {
  return host.takes_replicas && !lists_node(group.nodes, host.facts->id) &&
         allows_zone(group, *host.facts) && has_room(group, host);
}

const ReplicaPlan::Host* ReplicaPlan::best_host(const state::GroupRecord& group,
                                                NodeId without) const {
  const auto cost = [&](const Host& host) {
    return std::pair(crowding(group, host, without), host.replicas);
  };
  const Host* best = nullptr;
  for (const auto& [node, host] : hosts_) {
    if (accepts(group, host) && (best == nullptr || cost(host) < cost(*best))) best = &host;
  }
  return best;
}

// Of equally good nodes the last goes, so the leader stays.
NodeId ReplicaPlan::worst_node(const state::GroupRecord& group) const {
  const auto cost = [&](NodeId node) {
    const Host& host = hosts_.at(node);
    return std::tuple(!host.facts->up, !lists_node(group.members, node),
                      crowding(group, host, node), host.replicas);
  };
  NodeId worst;
  for (const NodeId node : group.nodes) {
    if (!hosts_.contains(node)) return node;
    if (!worst || cost(node) >= cost(worst)) worst = node;
  }
  return worst;
}

void ReplicaPlan::put_on(state::GroupRecord& group, NodeId node) {
  group.nodes.push_back(node);
  Host& host = hosts_.at(node);
  host.replicas += group.leaving ? 0 : 1;
  host.groups.insert(group.id);
}

void ReplicaPlan::take_off(state::GroupRecord& group, NodeId node) {
  if (std::erase(group.nodes, node) == 0 || !hosts_.contains(node)) return;
  Host& host = hosts_.at(node);
  host.replicas -= group.leaving ? 0 : 1;
  host.groups.erase(group.id);
}

Result<void> ReplicaPlan::fit(state::GroupRecord& group) {
  while (group.nodes.size() > group.copies) take_off(group, worst_node(group));
  while (group.nodes.size() < group.copies) {
    const Host* host = best_host(group, {});
    if (host == nullptr) return fail(Fault::refused, why_too_few(group));
    put_on(group, host->facts->id);
  }
  return {};
}

std::string ReplicaPlan::why_too_few(const state::GroupRecord& group) const {
  std::map<std::string, std::vector<NodeId>> left_out;  // by reason
  for (const auto& [node, host] : hosts_) {
    if (lists_node(group.nodes, node)) continue;
    const NodeFacts& facts = *host.facts;
    const std::string reason =
        facts.witness                ? "witness"
        : facts.read_replica         ? "read replica"
        : !facts.up                  ? "down"
        : !allows_zone(group, facts) ? "in none of its zones"
        : facts.drained              ? "drained"
        : !host.takes_replicas
            ? "being removed"
            : "no room for another replica, of " + mebibytes_text(needs_.of_group(group.id));
    left_out[reason].push_back(node);
  }
  std::vector<std::string> reasons;
  reasons.reserve(left_out.size());
  for (const auto& [reason, nodes] : left_out) {
    reasons.push_back(
        fmt::format("node{} {}: {}", nodes.size() == 1 ? "" : "s", fmt::join(nodes, ", "), reason));
  }
  return fmt::format(
      "group {} needs {} {}{}, but {} can hold it{}. Add nodes, or change its rules", group.id,
      group.copies, group.copies == 1 ? "node" : "nodes",
      group.zones.empty() ? "" : fmt::format(" in {}", fmt::join(group.zones, " or ")),
      group.nodes.empty() ? "none" : fmt::format("only {}", group.nodes.size()),
      reasons.empty() ? "" : fmt::format(" ({})", fmt::join(reasons, "; ")));
}

// Each step lowers the number of pairs of copies that share a machine or a zone.
bool ReplicaPlan::separate_one(state::GroupRecord& group) {
  const Host *from = nullptr, *to = nullptr;
  for (const NodeId node : group.nodes) {
    const auto host = hosts_.find(node);
    if (host == hosts_.end() || !host->second.takes_replicas) continue;
    const Host* other = best_host(group, node);
    if (other == nullptr || crowding(group, *other, node) >= crowding(group, host->second, node) ||
        (from != nullptr && from->replicas > host->second.replicas))
      continue;
    from = &host->second;
    to = other;
  }
  if (from == nullptr) return false;
  take_off(group, from->facts->id);
  put_on(group, to->facts->id);
  return true;
}

// From the fullest node to the emptiest one that can take a replica of it.
bool ReplicaPlan::even_out_one() {
  std::vector<const Host*> by_load;
  for (const auto& [node, host] : hosts_) {
    if (host.takes_replicas) by_load.push_back(&host);
  }
  std::ranges::stable_sort(by_load, {}, &Host::replicas);
  for (auto from = by_load.rbegin(); from != by_load.rend(); ++from) {
    const NodeId source = (*from)->facts->id;
    std::vector<state::GroupRecord*> held;
    for (state::GroupRecord* group : groups_) {
      if (!group->leaving && lists_node(group->nodes, source)) held.push_back(group);
    }
    // Groups that have all their replicas go first, so that a group changes one node at a time.
    std::ranges::stable_sort(held, {}, [](const state::GroupRecord* group) {
      return std::ranges::count_if(group->nodes,
                                   [&](NodeId node) { return !lists_node(group->members, node); });
    });
    for (const Host* to : by_load) {
      if (to->replicas + 1 >= (*from)->replicas) break;
      for (state::GroupRecord* group : held) {
        if (!accepts(*group, *to) ||
            crowding(*group, *to, source) > crowding(*group, **from, source))
          continue;
        take_off(*group, source);
        put_on(*group, to->facts->id);
        return true;
      }
    }
  }
  return false;
}

void ReplicaPlan::rebalance() {
  for (bool changed = true; changed;) {
    changed = false;
    for (state::GroupRecord* group : groups_) changed |= !group->leaving && separate_one(*group);
  }
  while (even_out_one()) {
  }
}

std::vector<NodeId> ReplicaPlan::possible_leaders(const state::GroupRecord& group) const {
  std::vector<NodeId> usable, preferred;
  for (const NodeId node : group.nodes) {
    const auto host = hosts_.find(node);
    if (host == hosts_.end() || !host->second.takes_replicas) continue;
    usable.push_back(node);
    if (!facts_.preferred_zone.empty() && host->second.facts->zone == facts_.preferred_zone)
      preferred.push_back(node);
  }
  return preferred.empty() ? usable : preferred;
}

void ReplicaPlan::make_leader(state::GroupRecord& group, NodeId node) {
  if (hosts_.contains(group.nodes.front())) --hosts_.at(group.nodes.front()).leads;
  std::iter_swap(group.nodes.begin(), std::ranges::find(group.nodes, node));
  ++hosts_.at(node).leads;
}

// Searches for the shortest chain of handovers that ends at a node with two groups fewer to lead.
bool ReplicaPlan::pass_on_leadership(NodeId from) {
  std::map<NodeId, state::GroupRecord*> reached_by{{from, nullptr}};
  std::vector<NodeId> queue{from};
  for (size_t next = 0; next < queue.size(); ++next) {
    for (state::GroupRecord* group : groups_) {
      if (group->leaving || group->nodes.empty() || group->nodes.front() != queue[next]) continue;
      for (NodeId node : possible_leaders(*group)) {
        if (!reached_by.emplace(node, group).second) continue;
        queue.push_back(node);
        if (hosts_.at(node).leads + 1 >= hosts_.at(from).leads) continue;
        while (state::GroupRecord* handed = reached_by.at(node)) {
          const NodeId giver = handed->nodes.front();
          make_leader(*handed, node);
          node = giver;
        }
        return true;
      }
    }
  }
  return false;
}

void ReplicaPlan::spread_leaders() {
  for (auto& [node, host] : hosts_) host.leads = 0;
  for (state::GroupRecord* group : groups_) {
    if (group->leaving || group->nodes.empty()) continue;
    const NodeId first = group->nodes.front();
    if (hosts_.contains(first)) ++hosts_.at(first).leads;
    const std::vector<NodeId> possible = possible_leaders(*group);
    if (!possible.empty() && !lists_node(possible, first)) make_leader(*group, possible.front());
  }
  for (bool changed = true; changed;) {
    changed = false;
    for (const auto& [node, host] : hosts_) changed |= host.leads > 1 && pass_on_leadership(node);
  }
}

}  // namespace coterie::shard
