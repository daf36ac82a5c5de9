// Rebalancing by size and load, on clusters whose slots have known weights.
#include "coterie/server/shard/placement/slot_balance.h"

#include <set>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/shard/placement/load_meter.h"
#include "coterie/server/shard/placement/planner.h"

namespace coterie::shard {
namespace {

// Four groups with one copy, each on a node of its own. Group 2 has the slots up to 4,095.
struct WeighedCluster {
  WeighedCluster() {
    for (uint64_t id = 1; id <= 4; ++id) facts.nodes.push_back({NodeId(id)});
    run({.count = 4, .copies = 1});
  }

  // Returns how many slots have moved.
  uint64_t run(const node::ShardChange& change) {
    Result<state::ShardMap> next = plan_change(map, facts, change);
    if (!next) return ADD_FAILURE() << next.error().message, 0;
    map = *std::move(next);
    reasons = reasons_of_balance(map, facts);
    ++map.version;
    for (state::GroupRecord& group : map.groups) group.slots = group.planned;
    owners = state::slot_owners(map);
    return count_moving_slots(std::exchange(map.moves, {}));
  }
  // Each load is measured up to a twentieth too high or too low.
  uint64_t rebalance() {
    facts.bytes.clear();
    facts.large_slots.clear();
    node::SlotLoads measured = loads;
    for (uint16_t slot = 0; slot < state::slots; ++slot) {
      const auto size = static_cast<uint64_t>(bytes[slot]);
      facts.bytes[owners[slot]] += size;
      if (size > 1 << 20) facts.large_slots[owners[slot]].push_back({slot, size});
      measured[slot] *= static_cast<double>(random.between(950, 1'050)) / 1'000;
    }
    facts.loads.assign(state::slots, 0);
    add_loads(summarize_loads(measured), facts.loads);
    return run({.kind = node::ShardChange::Kind::rebalance});
  }
  double share(const std::vector<double>& of_slot, GroupId group) const {
    double own = 0, all = 0;
    for (size_t slot = 0; slot < state::slots; ++slot) {
      all += of_slot[slot];
      own += owners[slot] == group ? of_slot[slot] : 0;
    }
    return own / all;
  }

  state::ShardMap map = state::unsharded_map();
  ClusterFacts facts;
  SlotOwners owners;
  std::vector<double> bytes = std::vector<double>(state::slots, 10'000),
                      loads = std::vector<double>(state::slots, 1);
  std::vector<std::string> reasons;
  Random random{1};
};

TEST(Rebalance, EqualSlotsAreSharedEqually) {
  WeighedCluster cluster;
  EXPECT_EQ(cluster.rebalance(), 0u);
  cluster.run({.kind = node::ShardChange::Kind::move, .group = GroupId(3), .slots = {0, 9}});
  EXPECT_EQ(cluster.rebalance(), 10u);
}

TEST(Rebalance, BusySlotsGoToDifferentGroups) {
  WeighedCluster cluster;
  for (const size_t slot : {1, 2, 3, 4}) cluster.loads[slot] = 10'000;
  EXPECT_LE(cluster.rebalance(), 200u);
  EXPECT_EQ(std::set(&cluster.owners[1], &cluster.owners[5]).size(), 4u);
  EXPECT_THAT(cluster.reasons, ::testing::Contains(::testing::MatchesRegex(
                                   "group 2 goes from 7.% to 2.% of the requests.*")));
}

TEST(Rebalance, AVeryBusySlotStaysAndItsGroupIsRelieved) {
  WeighedCluster cluster;
  cluster.loads[7] = 16'384;
  cluster.rebalance();
  EXPECT_EQ(cluster.owners[7], GroupId(2));
  EXPECT_LT(cluster.share(cluster.bytes, GroupId(2)), 0.15);
  EXPECT_THAT(cluster.reasons, ::testing::Contains(::testing::StartsWith("slot 7 alone has")));
}

TEST(Rebalance, LargeSlotsKeepTheirPinsAndGoOnlyWhereThereIsRoom) {
  WeighedCluster cluster;
  cluster.loads.assign(state::slots, 0);
  cluster.run({.kind = node::ShardChange::Kind::pin, .group = GroupId(2), .tag = "b"});
  cluster.bytes[slot_of_tag("b")] = 110e6;
  cluster.bytes[1] = cluster.bytes[2] = 100e6;
  cluster.facts.nodes[cluster.map.find(GroupId(3))->nodes[0].value - 1].memory_ceiling = 60'000'000;
  cluster.rebalance();
  EXPECT_EQ(cluster.owners[slot_of_tag("b")], GroupId(2));
  EXPECT_EQ((std::set{cluster.owners[1], cluster.owners[2]}), (std::set{GroupId(4), GroupId(5)}));
  EXPECT_EQ(cluster.rebalance(), 0u);
}

TEST(Rebalance, ASecondRunMovesNothing) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    WeighedCluster cluster;
    Random random(seed);
    for (uint64_t left = 2 + random.below(8); left > 0; --left) {
      cluster.loads[random.below(6'000)] = static_cast<double>(random.between(1'000, 8'000));
      cluster.bytes[random.below(state::slots)] = static_cast<double>(random.between(2, 60) << 20);
    }
    EXPECT_GT(cluster.rebalance(), 0u) << seed;
    EXPECT_EQ(cluster.rebalance(), 0u) << seed;
    for (uint64_t id = 2; id <= 5; ++id) {
      EXPECT_LT(cluster.share(cluster.loads, GroupId(id)), 0.4) << seed;
      EXPECT_LT(cluster.share(cluster.bytes, GroupId(id)), 0.4) << seed;
    }
  }
}

TEST(Rebalance, SlotsThatStayOnANodeNeedNoRoomThere) {
  WeighedCluster cluster;
  cluster.map.find(GroupId(3))->nodes = cluster.map.find(GroupId(2))->nodes;
  for (NodeFacts& node : cluster.facts.nodes) node.memory_ceiling = 100 << 20;
  cluster.facts.bytes = {{GroupId(2), 80 << 20}, {GroupId(3), 10 << 20}, {GroupId(4), 30 << 20}};
  const auto can_move_to = [&](uint64_t group) {
    return plan_change(cluster.map, cluster.facts,
                       {.kind = node::ShardChange::Kind::move,
                        .group = GroupId(group),
                        .slots = {0, 4'095}})
        .has_value();
  };
  EXPECT_TRUE(can_move_to(3));
  EXPECT_FALSE(can_move_to(4));
}

}  // namespace
}  // namespace coterie::shard
