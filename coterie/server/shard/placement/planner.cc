// The changes that operators ask for. See planner.h; the repairs are in planner_repairs.cc.
#include "coterie/server/shard/placement/planner.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/shard/placement/replica_plan.h"
#include "coterie/server/shard/placement/slot_balance.h"
#include "coterie/server/shard/placement/slot_plan.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::shard {

namespace {

constexpr size_t usual_copies = 3;

std::unexpected<Error> refuse_plan(std::string why) { return fail(Fault::refused, std::move(why)); }

class ChangePlanner {
 public:
  ChangePlanner(state::ShardMap& map, const ClusterFacts& facts, const node::ShardChange& change)
      : map_(map), facts_(facts), change_(change) {}

  Result<void> plan() {
    using enum node::ShardChange::Kind;
    if (map_.version == 0 && change_.kind != add)
      return refuse_plan("the cluster is not sharded: `coterie shard add` shards it");
    map_.move_bytes_per_second = change_.move_bytes_per_second.value_or(map_.move_bytes_per_second);
    map_.replace_after_seconds = change_.replace_after_seconds.value_or(map_.replace_after_seconds);
    switch (change_.kind) {
      case add:
        return add_groups();
      case remove:
        return remove_group();
      case rebalance:
        return rebalance_all();
      case move:
        return move_slots();
      case set:
        return change_.group ? set_rules() : Result<void>();
      case pin:
        return pin_tag();
      case unpin:
        return unpin_tag();
      case vacate:
        return vacate_node();
      case add_prefix:
      case drop_prefix:
        break;  // the rules are no part of the map
    }
    return {};
  }

 private:
  Result<state::GroupRecord*> named_group() {
    if (change_.group == state::control_group)
      return refuse_plan("group 1 is the control group, which is on every node and takes no slots");
    state::GroupRecord* group = map_.find(change_.group);
    if (group == nullptr) {
      return refuse_plan(
          fmt::format("there is no group {}: see `coterie shard list`", change_.group));
    }
    if (group->leaving) return refuse_plan(fmt::format("group {} is being removed", group->id));
    return group;
  }

  // Slots must not lose copies or leave their zones because a later group was added without options.
  state::GroupRecord usual_rules() const {
    const auto voters = std::ranges::count(facts_.nodes, false, &NodeFacts::read_replica);
    state::GroupRecord rules{
        .id = {}, .copies = static_cast<uint8_t>(std::clamp<size_t>(voters, 1, usual_copies))};
    bool first = true;
    for (const state::GroupRecord& group : map_.groups) {
      if (!takes_slots(group)) continue;
      rules.copies = first ? group.copies : std::max(rules.copies, group.copies);
      if (std::exchange(first, false)) rules.zones = group.zones;
      if (rules.zones != group.zones) rules.zones.clear();
    }
    return rules;
  }

  void take_rules(state::GroupRecord& group) const {
    group.copies = change_.copies.value_or(group.copies);
    group.zones = change_.zones.value_or(group.zones);
    group.pinned_only = change_.pinned_only.value_or(group.pinned_only);
  }

  Result<void> add_groups() {
    state::GroupRecord added = usual_rules();
    take_rules(added);
    const auto present =
        static_cast<uint64_t>(std::ranges::count_if(map_.groups, [&](const auto& group) {
          return added.pinned_only ? group.pinned_only && !group.leaving : takes_slots(group);
        }));
    if (added.pinned_only && std::ranges::none_of(map_.groups, takes_slots))
      return refuse_plan(
          "a group for pinned tags needs another for all other keys: add that first");
    const uint64_t count =
        change_.count - (change_.in_total ? std::min(present, change_.count) : 0);
    if (count == 0) return {};
    const size_t first = map_.groups.size();
    if (first - 1 + count > node::groups_max)
      return refuse_plan(fmt::format("a cluster has {} groups at most", node::groups_max));
    for (uint64_t i = 0; i < count; ++i) {
      added.id = map_.last_group = map_.last_group.next();
      map_.groups.push_back(added);
    }
    if (!added.pinned_only) plan_slots(map_, even_owners(map_));
    ReplicaPlan replicas(map_, facts_);
    for (size_t i = first; i < map_.groups.size(); ++i) {
      COTERIE_CHECK(replicas.fit(map_.groups[i]));
      map_.groups[i].founders = map_.groups[i].nodes;
      std::ranges::sort(map_.groups[i].founders);
    }
    replicas.spread_leaders();
    return {};
  }

  Result<void> remove_group() {
    const state::GroupRecord* known = map_.find(change_.group);
    if (known == nullptr ? change_.group && change_.group <= map_.last_group : known->leaving)
      return {};
    COTERIE_TRY(group, named_group());
    group->leaving = true;
    if (std::ranges::none_of(map_.groups, takes_slots)) {
      return refuse_plan(fmt::format(
          "group {} is the last one that takes slots, and cannot be removed: add another first",
          group->id));
    }
    if (const auto pin = std::ranges::find(map_.pins, group->id, &state::Pin::group);
        pin != map_.pins.end()) {
      return refuse_plan(fmt::format(
          "the tag '{}' is pinned to group {}: unpin it, or pin it to another group first",
          readable(pin->tag), group->id));
    }
    plan_slots(map_, even_owners(map_));
    ReplicaPlan(map_, facts_).spread_leaders();
    return {};
  }

  Result<void> rebalance_all() {
    map_.vacated.clear();
    if (std::ranges::any_of(map_.groups, takes_slots))
      plan_slots(map_, balanced_owners(map_, facts_));
    ReplicaPlan replicas(map_, facts_);
    replicas.rebalance();
    replicas.spread_leaders();
    return {};
  }

  Result<void> move_slots() {
    COTERIE_TRY(group, named_group());
    if (group->pinned_only)
      return refuse_plan(fmt::format("group {} holds only the tags pinned to it", group->id));
    const auto [first, last] = change_.slots;
    for (const state::Pin& pin : map_.pins) {
      const uint16_t slot = slot_of_tag(pin.tag);
      if (slot < first || slot > last || pin.group == group->id) continue;
      return refuse_plan(
          fmt::format("slot {} stays in group {}, because the tag '{}' is pinned there", slot,
                      pin.group, readable(pin.tag)));
    }
    SlotOwners owners = planned_owners(map_);
    std::fill(owners.begin() + first, owners.begin() + last + 1, group->id);
    plan_slots(map_, owners);
    return {};
  }

  Result<void> set_rules() {
    COTERIE_TRY(group, named_group());
    const bool took_slots = takes_slots(*group);
    take_rules(*group);
    if (std::ranges::none_of(map_.groups, takes_slots))
      return refuse_plan(fmt::format("group {} is the last one that takes slots", group->id));
    if (took_slots != takes_slots(*group)) plan_slots(map_, even_owners(map_));
    ReplicaPlan replicas(map_, facts_);
    for (const NodeId id : std::vector(group->nodes)) {
      const NodeFacts* node = facts_.find(id);
      if (node == nullptr || !allows_zone(*group, *node)) replicas.take_off(*group, id);
    }
    COTERIE_CHECK(replicas.fit(*group));
    replicas.spread_leaders();
    return {};
  }

  Result<void> pin_tag() {
    COTERIE_TRY(group, named_group());
    const uint16_t slot = slot_of_tag(change_.tag);
    for (const state::Pin& pin : map_.pins) {
      if (pin.tag == change_.tag || pin.group == group->id || slot_of_tag(pin.tag) != slot)
        continue;
      return refuse_plan(fmt::format(
          "the tags '{}' and '{}' share slot {}, which is pinned to group {}: choose another tag",
          readable(change_.tag), readable(pin.tag), slot, pin.group));
    }
    auto pin = std::ranges::find(map_.pins, change_.tag, &state::Pin::tag);
    if (pin == map_.pins.end() && map_.pins.size() >= node::pins_max)
      return refuse_plan(fmt::format("{} tags can be pinned at most", node::pins_max));
    if (pin == map_.pins.end()) pin = map_.pins.insert(pin, {change_.tag, {}});
    pin->group = group->id;
    SlotOwners owners = planned_owners(map_);
    owners[slot] = group->id;
    plan_slots(map_, owners);
    return {};
  }

  // A slot that must leave its group joins the range before it.
  Result<void> unpin_tag() {
    if (std::erase_if(map_.pins, [&](const state::Pin& pin) { return pin.tag == change_.tag; }) ==
        0)
      return {};
    const uint16_t slot = slot_of_tag(change_.tag);
    if (std::ranges::any_of(map_.pins,
                            [&](const auto& pin) { return slot_of_tag(pin.tag) == slot; }))
      return {};
    SlotOwners owners = planned_owners(map_);
    for (unsigned back = 0; back < state::slots; ++back) {
      const GroupId neighbour = owners[(slot + state::slots - back) % state::slots];
      if (!takes_slots(*map_.find(neighbour))) continue;
      owners[slot] = neighbour;
      break;
    }
    plan_slots(map_, owners);
    return {};
  }

  Result<void> vacate_node() {
    const NodeId node = change_.node;
    if (std::ranges::count(map_.vacated, node) == 0) map_.vacated.push_back(node);
    ReplicaPlan replicas(map_, facts_);
    for (const GroupId id : groups_on(map_, node)) {
      state::GroupRecord& group = *map_.find(id);
      if (!has_majority(group, facts_)) {
        return refuse_plan(fmt::format(
            "node {} cannot be removed while group {} has no majority: start its nodes first", node,
            id));
      }
      replicas.take_off(group, node);
      if (const Result<void> fitted = replicas.fit(group); !fitted)
        return refuse_plan(
            fmt::format("node {} cannot be removed: {}", node, fitted.error().message));
    }
    replicas.spread_leaders();
    return {};
  }

  state::ShardMap& map_;
  const ClusterFacts& facts_;
  const node::ShardChange& change_;
};

}  // namespace

Result<state::ShardMap> plan_change(const state::ShardMap& map, const ClusterFacts& facts,
                                    const node::ShardChange& change) {
  state::ShardMap next = map;
  COTERIE_CHECK(ChangePlanner(next, facts, change).plan());
  COTERIE_CHECK(check_memory(map, next, facts));
  if (state::most_groups_on_node(next) >
      std::max(facts.groups_of_node_max, state::most_groups_on_node(map))) {
    return refuse_plan(fmt::format(
        "each group keeps all subscriptions and the prefixes of all feeds and views, and a node "
        "has room for {} such copies: use fewer groups or more nodes, or give them more memory",
        facts.groups_of_node_max));
  }
  // A new rate must not hide which command the moves belong to.
  const bool moves_something = next.groups != map.groups || next.moves != map.moves;
  if (moves_something) next.cause = change.words;
  return next;
}

std::string plan_json(const state::ShardMap& map, const state::ShardMap& next,
                      const ClusterFacts& facts, const node::ShardChange& change) {
  std::vector<std::string> groups, moves, counts, reasons;
  if (change.kind == node::ShardChange::Kind::rebalance) reasons = reasons_of_balance(next, facts);
  for (std::string& reason : reasons) reason = json_quoted(reason);
  for (const state::GroupRecord& group : next.groups) {
    counts.push_back(
        fmt::format(R"({{"id":{},"slot_count":{}}})", group.id, count_slots(group.planned)));
    const state::GroupRecord* before = map.find(group.id);
    if (before != nullptr && before->nodes == group.nodes && before->leaving == group.leaving)
      continue;
    groups.push_back(
        fmt::format(R"({{"id":{},"added":{},"leaving":{},"nodes_before":[{}],"nodes":[{}]}})",
                    group.id, before == nullptr, group.leaving,
                    fmt::join(before == nullptr ? std::vector<NodeId>() : before->nodes, ","),
                    fmt::join(group.nodes, ",")));
  }
  moves.reserve(next.moves.size());
  for (const state::SlotMove& move : next.moves) {
    moves.push_back(fmt::format(R"({{"from":{},"to":{},"slots":"{}","slot_count":{},"bytes":{}}})",
                                move.from, move.to, state::slot_ranges_text(move.slots),
                                count_slots(move.slots), moving_bytes(next, facts, move)));
  }
  return fmt::format(R"({{"changed":{},"dry_run":{},"version":{},"groups":[{}],"moves":[{}],)"
                     R"("planned":[{}],"reasons":[{}]}})",
                     next != map, change.dry_run, change.dry_run ? map.version : next.version,
                     fmt::join(groups, ","), fmt::join(moves, ","), fmt::join(counts, ","),
                     fmt::join(reasons, ","));
}

}  // namespace coterie::shard
