// See placement_check.h.
#include "coterie/tools/trial/shards/bare/placement_check.h"

#include <fmt/format.h>

#include "coterie/server/shard/placement/planner.h"
#include "coterie/tools/trial/shards/bare/placement_rules.h"

namespace coterie::trial {

namespace {

class PlannedCluster {
 public:
  explicit PlannedCluster(Random& random) : random_(random) {
    if (random.chance(0.3)) facts_.preferred_zone = some_zone();
    for (int64_t left = random.between(4, 7); left > 0; --left) add_node();
  }

  std::optional<std::string> change() {
    const node::ShardChange asked = some_change();
    const Result<state::ShardMap> next = shard::plan_change(map_, facts_, asked);
    if (!next) return {};
    if (auto reason = broken_rule_of_change(map_, *next, facts_, asked))
      return fmt::format("after {}, {}", shard::plan_json(map_, *next, facts_, asked), *reason);
    return store(*next);
  }

  std::optional<std::string> repair() {
    if (map_.version == 0) return {};
    shard::Overdue overdue;
    for (const shard::NodeFacts& node : facts_.nodes) {
      if (!node.up && random_.chance(0.6)) overdue.nodes.insert(node.id);
    }
    for (const state::GroupRecord& group : map_.groups) {
      if (random_.chance(0.3)) overdue.groups.insert(group.id);
    }
    const state::ShardMap next = shard::plan_repairs(map_, facts_, overdue).map;
    if (auto reason = broken_rule_of_repair(map_, next, facts_, overdue))
      return fmt::format("after the repair {}, {}", shard::plan_json(map_, next, facts_, {}),
                         *reason);
    return store(next);
  }

  void disturb() {
    const auto node = facts_.nodes.begin() + random_.between(0, std::ssize(facts_.nodes) - 1);
    const uint64_t what = random_.below(20);
    if (what < 12) node->up = what >= 3;
    if (what < 12) node->drained = what == 11;
    if (what == 12) node->zone = some_zone();
    if (what == 13 && facts_.nodes.size() > 4) facts_.nodes.erase(node);
    if (what == 14) add_node();
  }

  void make_progress() {
    for (state::GroupRecord& group : std::span(map_.groups).subspan(1)) {
      if (random_.chance(0.5)) continue;
      group.identity.low = group.id.value;
      group.members = group.nodes;
    }
    for (const state::SlotMove& move : std::vector(map_.moves)) {
      if (map_.find(move.to)->identity && random_.chance(0.6))
        map_.reassign(state::slot_set_of(move.slots), move.to);
    }
    std::erase_if(map_.groups,
                  [](const auto& group) { return group.leaving && group.slots.empty(); });
    for (const state::GroupRecord& group : map_.groups)
      facts_.bytes[group.id] = state::slot_set_of(group.slots).count() * slot_bytes;
  }

  // Some slots are busy. A rebalance must spread their load, and a second one must leave the result alone.
  std::optional<std::string> balance_loads() {
    constexpr double busy_rate = 1'000, busy_slots = 24;
    for (shard::NodeFacts& node : facts_.nodes) node = {.id = node.id};
    facts_.bytes.clear();
    map_ = shard::plan_change(state::unsharded_map(), facts_, {.count = 3}).value();
    facts_.loads.assign(state::slots, 0);
    const uint64_t busy_range = 1'000 + random_.below(state::slots - 1'000);
    for (int i = 0; i < busy_slots; ++i) facts_.loads[random_.below(busy_range)] = busy_rate;
    for (int run = 0; run < 2; ++run) {
      for (const state::SlotMove& move : std::vector(map_.moves))
        map_.reassign(state::slot_set_of(move.slots), move.to);
      map_ = shard::plan_change(map_, facts_, {.kind = node::ShardChange::Kind::rebalance}).value();
    }
    if (!map_.moves.empty()) return "a second rebalance moves slots again";
    std::map<GroupId, double> loads;
    for (size_t slot = 0; const GroupId owner : state::slot_owners(map_)) {
      if ((loads[owner] += facts_.loads[slot++]) > (busy_slots / 3 + 2) * busy_rate)
        return fmt::format("a rebalance leaves most of the load to group {}", owner);
    }
    return {};
  }

 private:
  static constexpr uint64_t slot_bytes = 512;  // too few to be weighed

  std::string some_zone() { return std::string(1, "abc"[random_.below(3)]); }

  void add_node() {
    const uint64_t machine = shares_machines_ ? random_.below(4) : last_node_.value;
    facts_.nodes.push_back({.id = last_node_ = last_node_.next(),
                            .zone = some_zone(),
                            .machine = fmt::format("machine{}", machine),
                            .read_replica = last_node_.value > 3 && random_.chance(0.1)});
    if (has_ceilings_) facts_.nodes.back().memory_ceiling = (4 + random_.below(6)) << 20;
  }

  node::ShardChange some_change() {
    using enum node::ShardChange::Kind;
    constexpr node::ShardChange::Kind kinds[] = {add, add, remove, rebalance, rebalance, move,
                                                 set, set, pin,    pin,       unpin,     vacate};
    if (map_.version == 0) return {.count = 2 + random_.below(3)};
    node::ShardChange change{.kind = kinds[random_.below(std::size(kinds))],
                             .group = map_.groups[1 + random_.below(map_.groups.size() - 1)].id,
                             .node = facts_.nodes[random_.below(facts_.nodes.size())].id,
                             .tag = fmt::format("t{}", random_.below(3))};
    change.slots.last = static_cast<uint16_t>(random_.below(state::slots));
    change.slots.first = static_cast<uint16_t>(random_.between(0, change.slots.last));
    if (random_.chance(0.5)) change.copies = static_cast<uint8_t>(random_.between(1, 4));
    if (random_.chance(0.2)) change.zones = {some_zone(), some_zone()};
    if (random_.chance(0.2)) change.pinned_only = random_.chance(0.6);
    return change;
  }

  std::optional<std::string> store(state::ShardMap next) {
    ++next.version;
    if (!state::may_follow(map_, next)) return "the control group would refuse a planned map";
    map_ = std::move(next);
    return {};
  }

  Random& random_;
  const bool shares_machines_ = random_.chance(0.4), has_ceilings_ = random_.chance(0.3);
  NodeId last_node_;
  shard::ClusterFacts facts_;
  state::ShardMap map_ = state::unsharded_map();
};

}  // namespace

std::optional<std::string> check_placement(Random& random, uint64_t changes) {
  PlannedCluster cluster(random);
  for (uint64_t i = 0; i < changes; ++i) {
    if (auto reason = cluster.change()) return reason;
    cluster.disturb();
    if (auto reason = cluster.repair()) return reason;
    cluster.make_progress();
  }
  return cluster.balance_loads();
}

}  // namespace coterie::trial
