// See placement_rules.h.
#include "coterie/tools/trial/shards/bare/placement_rules.h"

#include <algorithm>
#include <ranges>
#include <set>

#include <fmt/format.h>

#include "coterie/server/shard/placement/planner.h"
#include "coterie/server/state/format/slot.h"

namespace coterie::trial {

namespace {

std::span<const state::GroupRecord> data_groups_of(const state::ShardMap& map) {
  return std::span(map.groups).subspan(1);
}

uint64_t slots_among(const state::SlotRanges& ranges) {
  uint64_t count = 0;
  for (const state::SlotRange& range : ranges) count += range.last + 1u - range.first;
  return count;
}

class PlacementRules {
 public:
  PlacementRules(const state::ShardMap& map, const state::ShardMap& next,
                 const shard::ClusterFacts& facts)
      : map_(map), next_(next), facts_(facts) {
    check_slots();
    for (const state::GroupRecord& group : data_groups_of(next_)) check_nodes(group);
    check_pending_work();
  }

  void check_change(const node::ShardChange& change) {
    using enum node::ShardChange::Kind;
    const node::ShardChange::Kind kind = change.kind;
    check_memory();
    if (next_.groups == map_.groups) return;
    if (kind == remove || (kind == add && change.pinned_only != true) ||
        (kind == rebalance && facts_.loads.empty()))
      check_even_slots();
    if (kind != move && kind != pin && kind != unpin) check_leaders();
    if (kind == rebalance) check_even_replicas();
    for (const state::GroupRecord& group : data_groups_of(next_)) {
      const bool is_new = map_.find(group.id) == nullptr, is_named = group.id == change.group;
      if (is_new || (kind == rebalance && !group.leaving)) check_separation(group);
      if (is_new || (kind == set && is_named)) {
        require(group.nodes.size() == change.copies.value_or(group.copies), group, "lacks copies");
        for (const NodeId id : group.nodes)
          require(facts_.find(id) && is_in_zone(group, id), group, "is outside of its zones");
      }
      require(kind != vacate || !std::ranges::contains(group.nodes, change.node), group,
              "keeps a vacated node");
      const state::SlotSet named = state::slot_set_of({&change.slots, 1});
      require(kind != move || !is_named || (named & ~state::slot_set_of(group.planned)).none(),
              group, "does not get the slots that were named");
    }
  }

  void check_repair(const shard::Overdue& overdue) {
    const auto down = std::ranges::count_if(facts_.nodes, [&](const shard::NodeFacts& node) {
      return !node.up && !shard::groups_on(map_, node.id).empty();
    });
    const bool may_be_split = down > 1 && 4 * down > std::ssize(facts_.nodes);
    for (const state::GroupRecord& old : data_groups_of(map_)) {
      const state::GroupRecord* group = next_.find(old.id);
      require(group != nullptr || (!old.identity && overdue.groups.contains(old.id)), old,
              "is given up");
      if (group == nullptr) continue;
      const auto up =
          std::ranges::count_if(old.members, [&](NodeId id) { return facts_.is_up(id); });
      const bool can_change = 2 * up > std::ssize(old.members);
      const auto must_go = [&](NodeId id) {
        if (facts_.find(id) == nullptr || std::ranges::contains(map_.vacated, id)) return true;
        return facts_.is_up(id) ? !is_in_zone(old, id)
                                : overdue.nodes.contains(id) && !may_be_split;
      };
      for (const NodeId id : old.nodes)
        require(std::ranges::contains(group->nodes, id) || (can_change && must_go(id)), old,
                "loses a good node");
      const bool has_choice = std::ranges::any_of(facts_.nodes, [&](const shard::NodeFacts& node) {
        return may_take(old, node.id) && node.memory_ceiling == 0 &&
               !std::ranges::contains(group->nodes, node.id);
      });
      require(
          !can_change || !has_choice ||
              (group->nodes.size() == old.copies && std::ranges::none_of(group->nodes, must_go)),
          old, "is not repaired");
    }
  }

  std::optional<std::string> wrong;

 private:
  void require(bool holds, const state::GroupRecord& group, std::string_view otherwise) {
    if (!holds && !wrong) wrong = fmt::format("group {} {}", group.id, otherwise);
  }
  bool is_in_zone(const state::GroupRecord& group, NodeId id) const {
    return group.zones.empty() || std::ranges::contains(group.zones, facts_.find(id)->zone);
  }
  bool is_usable(NodeId id) const {
    return facts_.is_up(id) && !facts_.find(id)->drained && !facts_.find(id)->read_replica &&
           !std::ranges::contains(next_.vacated, id);
  }
  bool may_take(const state::GroupRecord& group, NodeId id) const {
    return is_usable(id) && is_in_zone(group, id);
  }
  bool has_ceilings() const {
    return std::ranges::any_of(facts_.nodes, &shard::NodeFacts::memory_ceiling);
  }
  state::SlotSet pinned_slots() const {
    state::SlotSet pinned;
    for (const state::Pin& pin : next_.pins) pinned.set(state::key_slot(pin.tag));
    return pinned;
  }

  void check_slots() {
    state::SlotSet all;
    for (const state::GroupRecord& group : next_.groups) {
      const state::SlotSet planned = state::slot_set_of(group.planned),
                           owned = state::slot_set_of(group.slots);
      require((all & planned).none(), group, "plans for the slots of another");
      all |= planned;
      require(!group.leaving || planned.none(), group, "is leaving, and keeps slots");
      require(!group.pinned_only || (planned & ~pinned_slots()).none(), group,
              "gets a slot that is not pinned");
      state::SlotSet sent, received;
      for (const state::SlotMove& move : next_.moves) {
        if (move.from == group.id) sent |= state::slot_set_of(move.slots);
        if (move.to == group.id) received |= state::slot_set_of(move.slots);
      }
      require(sent == (owned & ~planned) && received == (planned & ~owned), group,
              "has moves that do not lead to its planned slots");
    }
    if (!all.all()) wrong = "a slot is planned for no group";
    for (const state::Pin& pin : next_.pins) {
      const state::GroupRecord* group = next_.find(pin.group);
      if (group == nullptr || !state::has_slot(group->planned, state::key_slot(pin.tag)))
        wrong = fmt::format("the tag {} is not planned for the group of its pin", pin.tag);
    }
  }

  void check_nodes(const state::GroupRecord& group) {
    const state::GroupRecord* old = map_.find(group.id);
    require(group.nodes.size() <= group.copies, group, "has too many copies");
    require(old != nullptr || std::ranges::is_permutation(group.founders, group.nodes), group,
            "has the wrong founders");
    for (const NodeId id : group.nodes) {
      require(std::ranges::count(group.nodes, id) == 1, group, "has two copies on one node");
      require((old != nullptr && std::ranges::contains(old->nodes, id)) || may_take(group, id),
              group, "is put on a node that must not take it");
    }
  }

  void check_pending_work() {
    const auto is_in_place = [&](const state::GroupRecord& group) {
      return group.identity && !group.leaving &&
             std::ranges::is_permutation(group.nodes, group.members) &&
             std::ranges::all_of(group.nodes,
                                 [&](NodeId id) { return facts_.find(id) != nullptr; });
    };
    if (shard::pending_work(next_, facts_).empty() !=
        (next_.moves.empty() && std::ranges::all_of(data_groups_of(next_), is_in_place)))
      wrong = "the list of pending work is wrong";
  }

  // What the groups on the node have, and what comes from other nodes.
  uint64_t bytes_on(const state::ShardMap& map, NodeId id) const {
    const auto is_here = [&](GroupId group) {
      return std::ranges::contains(map.find(group)->nodes, id);
    };
    uint64_t bytes = 0;
    for (const state::GroupRecord& group : map.groups)
      bytes += is_here(group.id) ? facts_.bytes_of(group.id) : 0;
    for (const state::SlotMove& move : map.moves) {
      if (!is_here(move.to) || is_here(move.from)) continue;
      bytes += facts_.bytes_of(move.from) * slots_among(move.slots) /
               slots_among(map.find(move.from)->slots);
    }
    return bytes;
  }

  void check_memory() {
    for (const shard::NodeFacts& node : facts_.nodes) {
      if (node.memory_ceiling != 0 &&
          bytes_on(next_, node.id) > std::max(node.memory_ceiling, bytes_on(map_, node.id)))
        wrong = fmt::format("node {} gets more than it has room for", node.id);
    }
  }

  void check_even_slots() {
    const state::SlotSet free = ~pinned_slots();
    const auto takes = [](const auto& group) { return !group.leaving && !group.pinned_only; };
    const auto takers = static_cast<size_t>(std::ranges::count_if(data_groups_of(next_), takes));
    for (const state::GroupRecord& group : data_groups_of(next_) | std::views::filter(takes)) {
      const state::SlotSet planned = state::slot_set_of(group.planned) & free,
                           owned = state::slot_set_of(group.slots) & free;
      require(planned.count() - free.count() / takers <= 1, group, "gets an uneven share of slots");
      require((planned & ~owned).none() || (owned & ~planned).none(), group,
              "both gives and takes slots");
    }
  }

  // Over as many machines as there are. If each node has its own, then over as many zones.
  void check_separation(const state::GroupRecord& group) {
    const auto fits = [&](NodeId id) { return may_take(group, id); };
    if (has_ceilings() || !std::ranges::all_of(group.nodes, fits)) return;
    for (const auto place : {&shard::NodeFacts::machine, &shard::NodeFacts::zone}) {
      std::set<std::string> used, usable;
      for (const shard::NodeFacts& node : facts_.nodes) {
        if (fits(node.id)) usable.insert(node.*place);
        if (std::ranges::contains(group.nodes, node.id)) used.insert(node.*place);
      }
      require(used.size() == std::min(usable.size(), group.nodes.size()), group,
              "has copies that could be further apart");
      if (std::ssize(usable) < std::ranges::count_if(facts_.nodes, fits, &shard::NodeFacts::id))
        return;
    }
  }

  int64_t groups_with(const std::function<bool(const std::vector<NodeId>&)>& has) const {
    return std::ranges::count_if(data_groups_of(next_), [&](const state::GroupRecord& group) {
      return !group.leaving && !group.nodes.empty() && has(group.nodes);
    });
  }

  void check_even_replicas() {
    const auto replicas = [&](NodeId id) {
      return groups_with([&](const auto& nodes) { return std::ranges::contains(nodes, id); });
    };
    for (const state::GroupRecord& group : data_groups_of(next_)) {
      if (group.leaving || has_ceilings()) continue;
      for (const auto& [from, to] : std::views::cartesian_product(group.nodes, facts_.nodes)) {
        const auto is_apart = [&](NodeId id) {
          const shard::NodeFacts* other = facts_.find(id);
          return other == nullptr || (id != to.id && other->machine != to.machine &&
                                      (id == from || other->zone != to.zone));
        };
        require(!is_usable(from) || !may_take(group, to.id) ||
                    !std::ranges::all_of(group.nodes, is_apart) ||
                    replicas(from) <= replicas(to.id) + 1,
                group, "could go to a node with fewer replicas");
      }
    }
  }

  void check_leaders() {
    const auto leads = [&](NodeId id) {
      return groups_with([&](const auto& nodes) { return nodes[0] == id; });
    };
    const auto merit = [&](NodeId id) {
      return !is_usable(id) ? 0 : facts_.find(id)->zone == facts_.preferred_zone ? 2 : 1;
    };
    for (const state::GroupRecord& group : data_groups_of(next_)) {
      for (const NodeId other : group.nodes) {
        const NodeId leader = group.nodes[0];
        require(group.leaving || merit(other) == 0 || merit(other) < merit(leader) ||
                    (merit(other) == merit(leader) && leads(leader) <= leads(other) + 1),
                group, "has a better node to lead it");
      }
    }
  }

  const state::ShardMap &map_, &next_;
  const shard::ClusterFacts& facts_;
};

}  // namespace

std::optional<std::string> broken_rule_of_change(const state::ShardMap& map,
                                                 const state::ShardMap& next,
                                                 const shard::ClusterFacts& facts,
                                                 const node::ShardChange& change) {
  PlacementRules rules(map, next, facts);
  rules.check_change(change);
  return rules.wrong;
}

std::optional<std::string> broken_rule_of_repair(const state::ShardMap& map,
                                                 const state::ShardMap& next,
                                                 const shard::ClusterFacts& facts,
                                                 const shard::Overdue& overdue) {
  PlacementRules rules(map, next, facts);
  rules.check_repair(overdue);
  return rules.wrong;
}

}  // namespace coterie::trial
