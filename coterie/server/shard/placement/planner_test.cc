// Properties of the planner over random clusters and histories, and its refusals.
#include "coterie/server/shard/placement/planner.h"

#include <algorithm>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/shard/placement/slot_plan.h"

namespace coterie::shard {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using Ask = node::ShardChange;
using Action = node::ShardChange::Kind;

// A cluster in which every plan is carried out at once, unless a test says otherwise.
struct Planned {
  state::ShardMap map = state::unsharded_map();
  ClusterFacts facts;

  explicit Planned(uint64_t nodes, uint64_t zones = 1, uint64_t nodes_per_machine = 1) {
    for (uint64_t i = 0; i < nodes; ++i) {
      const uint64_t machine = i / nodes_per_machine;
      facts.nodes.push_back(
          {NodeId(i + 1), "z" + std::to_string(machine % zones), std::to_string(machine)});
    }
  }
  NodeFacts& node(uint64_t id) { return facts.nodes[id - 1]; }
  state::GroupRecord& group(uint64_t id) { return *map.find(GroupId(id)); }

  void take(state::ShardMap next) {
    ++next.version;
    EXPECT_TRUE(state::may_follow(map, next));
    map = std::move(next);
  }
  // Returns the refusal, if there is one.
  std::string begin(const Ask& change) {
    Result<state::ShardMap> next = plan_change(map, facts, change);
    if (!next) return next.error().message;
    take(*std::move(next));
    return {};
  }
  void finish() {
    for (state::GroupRecord& one : map.groups) {
      one.slots = one.planned;
      one.members = one.nodes;
      if (one.id != state::control_group) one.identity.low = one.id.value;
    }
    map.moves.clear();
    std::erase_if(map.groups, [](const auto& one) { return one.leaving; });
  }
  std::string run(const Ask& change) {
    std::string refusal = begin(change);
    if (refusal.empty()) finish();
    return refusal;
  }
  std::vector<std::string> repair(const Overdue& overdue = {}) {
    Repairs repairs = plan_repairs(map, facts, overdue);
    take(std::move(repairs.map));
    return repairs.problems;
  }

  // The difference between the node with the most and that with the fewest.
  uint64_t spread(bool of_leaders) const {
    std::vector<uint64_t> counts(facts.nodes.size());
    for (const state::GroupRecord& one : map.groups) {
      for (size_t i = 0; i < one.nodes.size() && (i == 0 || !of_leaders); ++i)
        ++counts[one.nodes[i].value - 1];
    }
    return std::ranges::max(counts) - std::ranges::min(counts);
  }
  size_t distinct(const state::GroupRecord& one, std::string NodeFacts::*field) const {
    std::set<std::string> values;
    for (const NodeId id : one.nodes) values.insert(facts.find(id)->*field);
    return values.size();
  }
};

TEST(Planner, SlotsStayEvenAndOnlyTheirShareMoves) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    Random random(seed);
    Planned cluster(5);
    ASSERT_EQ(cluster.run({.count = 1 + random.below(6)}), "");
    for (int step = 0; step < 10; ++step) {
      const uint64_t before = cluster.map.groups.size() - 1;
      const bool adds = before == 1 || random.below(3) != 0;
      const GroupId some = cluster.map.groups[1 + random.below(before)].id;
      ASSERT_EQ(cluster.begin(adds ? Ask{} : Ask{.kind = Action::remove, .group = some}), "");
      EXPECT_LE(count_moving_slots(cluster.map.moves),
                state::slots / (before + (adds ? 1 : 0)) + 1);
      size_t ranges = 0;
      for (const state::SlotMove& one : cluster.map.moves) {
        EXPECT_EQ(adds ? one.to : one.from, adds ? cluster.map.last_group : some);
        ranges += one.slots.size();
      }
      EXPECT_LE(ranges, 4 * before);
      cluster.finish();
      const uint64_t groups = cluster.map.groups.size() - 1;
      for (size_t i = 1; i <= groups; ++i)
        EXPECT_LE(count_slots(cluster.map.groups[i].slots) - state::slots / groups, 1u);
    }
  }
}

TEST(Planner, ReplicasAndLeadersAreEvenAndANewNodeGetsOnlyItsShare) {
  for (uint64_t seed = 1; seed <= 25; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    const uint64_t nodes = 3 + random.below(14), groups = 1 + random.below(40);
    Planned cluster(nodes);
    ASSERT_EQ(cluster.run({.count = groups}), "");
    EXPECT_LE(cluster.spread(false), 1u);
    EXPECT_LE(cluster.spread(true), 1u);
    const NodeId added(nodes + 1);
    cluster.facts.nodes.push_back({added, "z0", "new"});
    ASSERT_EQ(cluster.begin({.kind = Action::rebalance}), "");
    EXPECT_TRUE(cluster.map.moves.empty());
    EXPECT_LE(cluster.spread(false), 1u);
    EXPECT_LE(cluster.spread(true), 1u);
    EXPECT_EQ(groups_on(cluster.map, added).size(), groups * 3 / (nodes + 1));
    for (const state::GroupRecord& group : cluster.map.groups) {
      for (const NodeId id : group.nodes)
        EXPECT_TRUE(id == added || std::ranges::count(group.members, id) == 1);
    }
    cluster.finish();
    EXPECT_EQ(plan_change(cluster.map, cluster.facts, {.kind = Action::rebalance}).value(),
              cluster.map);
  }
}

TEST(Planner, CopiesAreOnDifferentMachinesAndInDifferentZones) {
  for (uint64_t seed = 1; seed <= 25; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    const uint64_t machines = 3 + random.below(7), each = 2 + random.below(3),
                   zones = 1 + random.below(3);
    const auto copies = static_cast<uint8_t>(random.below(2) == 0 ? 3 : 5);
    Planned cluster(machines * each, zones, each);
    // In every other run most machines come later.
    for (NodeFacts& one : cluster.facts.nodes) one.up = seed % 2 == 0 || one.id.value <= 5;
    ASSERT_EQ(cluster.run({.count = 1 + random.below(12), .copies = copies}), "");
    for (NodeFacts& one : cluster.facts.nodes) one.up = true;
    if (seed % 2 != 0) cluster.run({.kind = Action::rebalance});
    for (size_t i = 1; i < cluster.map.groups.size(); ++i) {
      EXPECT_EQ(cluster.distinct(cluster.map.groups[i], &NodeFacts::machine),
                std::min<uint64_t>(machines, copies));
      EXPECT_EQ(cluster.distinct(cluster.map.groups[i], &NodeFacts::zone), zones);
    }
  }
}

TEST(Planner, ReadReplicasAndDrainedNodesGetNoReplicas) {
  Planned cluster(6);
  cluster.node(1).read_replica = cluster.node(2).drained = true;
  cluster.node(3).up = false;
  ASSERT_EQ(cluster.run({.count = 4}), "");
  ASSERT_EQ(cluster.run({.kind = Action::rebalance}), "");
  for (uint64_t id = 1; id <= 3; ++id)
    EXPECT_THAT(groups_on(cluster.map, NodeId(id)), ElementsAre());
  EXPECT_THAT(cluster.run({.copies = 4}),
              HasSubstr("needs 4 nodes, but only 3 can hold it (node 3: down; node 2: drained; "
                        "node 1: read replica)"));
}

TEST(Planner, PinnedTagsStayInTheirZonesThroughEveryChange) {
  Planned cluster(9, 3);
  const std::vector<std::string> region{"z1"};
  EXPECT_THAT(cluster.run({.pinned_only = true}), HasSubstr("add that first"));
  ASSERT_EQ(cluster.run({.count = 2}), "");
  ASSERT_EQ(cluster.run({.zones = region, .pinned_only = true}), "");
  ASSERT_EQ(cluster.run({.kind = Action::pin, .group = GroupId(4), .tag = "eu"}), "");
  const uint16_t slot = state::key_slot("{eu}:1");
  for (const Ask& change : {Ask{.count = 3}, Ask{.kind = Action::remove, .group = GroupId(2)},
                            Ask{.kind = Action::rebalance}}) {
    ASSERT_EQ(cluster.run(change), "");
    EXPECT_THAT(cluster.group(4).slots, ElementsAre(state::SlotRange{slot, slot}));
    for (const NodeId id : cluster.group(4).nodes) EXPECT_EQ(cluster.facts.find(id)->zone, "z1");
  }
  EXPECT_THAT(cluster.run({.kind = Action::remove, .group = GroupId(4)}),
              HasSubstr("'eu' is pinned"));
  EXPECT_THAT(cluster.run({.kind = Action::move, .group = GroupId(3), .slots = {0, 16'383}}),
              HasSubstr("'eu' is pinned"));
  EXPECT_THAT(cluster.run({.kind = Action::move, .group = GroupId(4)}),
              HasSubstr("only the tags pinned"));
  EXPECT_THAT(cluster.run({.kind = Action::set, .group = GroupId(4), .copies = 5}),
              HasSubstr("needs 5 nodes in z1, but only 3"));
  std::string twin = "0";
  for (int i = 1; slot_of_tag(twin) != slot; ++i) twin = std::to_string(i);
  EXPECT_THAT(cluster.run({.kind = Action::pin, .group = GroupId(3), .tag = twin}),
              HasSubstr("share slot"));
  ASSERT_EQ(cluster.run({.kind = Action::unpin, .tag = "eu"}), "");
  EXPECT_THAT(cluster.group(4).slots, ElementsAre());
}

TEST(Planner, ANewGroupHasTheRulesOfTheOthers) {
  Planned cluster(12, 2);
  ASSERT_EQ(cluster.run({.copies = 5, .zones = std::vector<std::string>{"z1"}}), "");
  ASSERT_EQ(cluster.run({.count = 2, .in_total = true}), "");
  ASSERT_EQ(cluster.run({.count = 2, .in_total = true}), "");
  EXPECT_EQ(cluster.map.last_group, GroupId(3));
  EXPECT_EQ(cluster.group(3).nodes.size(), 5u);
  EXPECT_THAT(cluster.group(3).zones, ElementsAre("z1"));
}

TEST(Planner, RefusesWhatCannotBeDone) {
  Planned cluster(3);
  EXPECT_THAT(cluster.run({.kind = Action::rebalance}), HasSubstr("not sharded"));
  ASSERT_EQ(cluster.run({}), "");
  EXPECT_THAT(cluster.run({.kind = Action::remove, .group = GroupId(2)}),
              HasSubstr("the last one"));
  EXPECT_THAT(cluster.run({.kind = Action::set, .group = GroupId(2), .pinned_only = true}),
              HasSubstr("the last one"));
  EXPECT_THAT(cluster.run({.kind = Action::remove, .group = GroupId(1)}),
              HasSubstr("control group"));
  EXPECT_THAT(cluster.run({.kind = Action::remove, .group = GroupId(9)}), HasSubstr("no group 9"));
  EXPECT_THAT(cluster.run({.zones = std::vector<std::string>{"mars"}}),
              HasSubstr("in mars, but none can"));
  EXPECT_THAT(cluster.run({.count = node::groups_max}), HasSubstr("256 groups at most"));
  EXPECT_THAT(cluster.run({.kind = Action::vacate, .node = NodeId(1)}),
              HasSubstr("node 1 cannot be removed"));
  for (size_t i = 0; i < node::pins_max; ++i)
    cluster.map.pins.push_back({std::to_string(i), GroupId(2)});
  EXPECT_THAT(cluster.run({.kind = Action::pin, .group = GroupId(2), .tag = "more"}),
              HasSubstr("1024 tags"));
}

TEST(Planner, NothingMovesToANodeWithoutRoom) {
  Planned cluster(6);
  ASSERT_EQ(cluster.run({.count = 2}), "");
  for (NodeFacts& one : cluster.facts.nodes) one.memory_ceiling = 100 << 20;
  cluster.facts.bytes = {{GroupId(2), 60 << 20}, {GroupId(3), 60 << 20}};
  EXPECT_THAT(cluster.run({.kind = Action::remove, .group = GroupId(2)}),
              HasSubstr("has no room: group 3 would hold about 120.0 MiB"));
  EXPECT_THAT(cluster.run({.kind = Action::move, .group = GroupId(3), .slots = {0, 7'000}}),
              HasSubstr("has no room"));
  cluster.facts.bytes = {{GroupId(2), 90 << 20}, {GroupId(3), 90 << 20}};
  EXPECT_THAT(cluster.run({}), HasSubstr("no room for another replica"));
  EXPECT_EQ(cluster.begin({.kind = Action::move, .group = GroupId(3), .slots = {0, 100}}), "");
}

TEST(Planner, ALargeSlotCountsWithItsOwnSize) {
  Planned cluster(6);
  ASSERT_EQ(cluster.run({.count = 2}), "");
  for (NodeFacts& one : cluster.facts.nodes) one.memory_ceiling = 100 << 20;
  cluster.facts.bytes = {{GroupId(2), 60 << 20}, {GroupId(3), 60 << 20}};
  cluster.facts.large_slots[GroupId(2)] = {{slot_of_tag("b"), 50 << 20}};  // slot 3,300
  EXPECT_THAT(cluster.run({.kind = Action::pin, .group = GroupId(3), .tag = "b"}),
              HasSubstr("has no room: group 3 would hold about 110.0 MiB"));
  EXPECT_EQ(cluster.begin({.kind = Action::move, .group = GroupId(3), .slots = {3'301, 8'191}}),
            "");
}

TEST(Planner, ABatchThatArrivesAfterThePlanHasChangedIsMovedBack) {
  Planned cluster(3);
  ASSERT_EQ(cluster.run({.count = 2}), "");
  ASSERT_EQ(
      cluster.begin({.kind = Action::move, .group = GroupId(3), .slots = {0, 99}, .words = "move"}),
      "");
  ASSERT_EQ(cluster.begin({.kind = Action::rebalance, .words = "rebalance"}), "");
  const state::SlotRanges batch{{0, 9}};
  cluster.map.reassign(state::slot_set_of(batch), GroupId(3));
  EXPECT_THAT(pending_work(cluster.map, cluster.facts), ElementsAre(HasSubstr("10 of 10 slots")));
  cluster.repair();
  EXPECT_THAT(cluster.map.moves, ElementsAre(state::SlotMove{GroupId(3), GroupId(2), batch}));
  EXPECT_EQ(cluster.map.cause, "rebalance");
  cluster.finish();
  cluster.repair();
  EXPECT_EQ(cluster.map.cause, "");
}

TEST(Planner, ALostNodeIsReplacedUnlessThatIsUnsafe) {
  Planned cluster(8);
  ASSERT_EQ(cluster.run({.count = 2}), "");  // on the nodes 1 to 3, and 4 to 6
  const state::ShardMap before = cluster.map;
  cluster.node(1).up = false;
  cluster.repair();
  EXPECT_EQ(cluster.map.groups, before.groups);
  const Overdue overdue{.nodes = {NodeId(1)}};
  cluster.node(2).up = false;
  EXPECT_THAT(cluster.repair(overdue), Contains(HasSubstr("group 2 has no majority")));
  cluster.node(2).up = true;
  cluster.node(4).up = cluster.node(5).up = false;
  EXPECT_THAT(cluster.repair(overdue), Contains(HasSubstr("so many are down")));
  EXPECT_EQ(cluster.map.groups, before.groups);
  cluster.node(4).up = cluster.node(5).up = true;
  EXPECT_THAT(cluster.repair(overdue), ElementsAre());
  EXPECT_THAT(cluster.group(2).nodes,
              ::testing::UnorderedElementsAre(NodeId(2), NodeId(3), NodeId(7)));
}

TEST(Planner, WithoutASpareNodeAGroupWaitsForOne) {
  Planned cluster(3);
  ASSERT_EQ(cluster.run({}), "");
  cluster.node(3).up = false;
  EXPECT_THAT(cluster.repair({.nodes = {NodeId(3)}}), Contains(HasSubstr("cannot be replaced")));
  EXPECT_EQ(cluster.group(2).nodes.size(), 3u);
  cluster.facts.nodes.pop_back();
  EXPECT_THAT(cluster.repair(), Contains(HasSubstr("needs 3 nodes")));
  cluster.finish();
  cluster.facts.nodes.push_back({NodeId(4)});
  EXPECT_THAT(cluster.repair(), ElementsAre());
  EXPECT_THAT(cluster.group(2).nodes, ElementsAre(NodeId(1), NodeId(2), NodeId(4)));
}

TEST(Planner, AGroupThatCannotBeFoundedIsGivenUpForAnother) {
  Planned cluster(4);
  ASSERT_EQ(cluster.begin({}), "");
  ASSERT_EQ(cluster.begin({.kind = Action::pin, .group = GroupId(2), .tag = "a"}), "");
  cluster.node(1).up = false;
  cluster.repair({.groups = {GroupId(2)}});
  ASSERT_EQ(cluster.map.find(GroupId(2)), nullptr);
  EXPECT_THAT(cluster.group(3).founders, Not(Contains(NodeId(1))));
  EXPECT_EQ(cluster.map.pins[0].group, GroupId(3));
  EXPECT_THAT(cluster.map.moves,
              ElementsAre(state::SlotMove{GroupId(1), GroupId(3), {{0, 16'383}}}));
}

TEST(Planner, AGroupWhoseFounderHasLeftStartsWithAMajorityOfItsCopies) {
  Planned cluster(3);
  ASSERT_EQ(cluster.begin({}), "");
  const Overdue overdue{.groups = {GroupId(2)}};
  cluster.node(3).up = false;
  EXPECT_THAT(cluster.repair(overdue), ElementsAre(HasSubstr("all of the nodes 1, 2, 3 are up")));
  cluster.facts.nodes.pop_back();
  cluster.node(2).up = false;
  EXPECT_THAT(cluster.repair(overdue), ElementsAre(HasSubstr("add nodes")));
  cluster.node(2).up = true;
  ASSERT_THAT(cluster.repair(overdue), ElementsAre());
  EXPECT_THAT(cluster.group(3).founders, ElementsAre(NodeId(1), NodeId(2)));
}

TEST(Planner, LeadersFollowThePreferredZone) {
  Planned cluster(6, 3);
  ASSERT_EQ(cluster.run({.count = 6}), "");
  cluster.facts.preferred_zone = "z2";
  cluster.repair();
  for (uint64_t id = 2; id <= 7; ++id)
    EXPECT_EQ(cluster.facts.find(cluster.group(id).nodes[0])->zone, "z2");
}

TEST(Planner, AddsNoGroupsWhoseCopiesOfSubscriptionsWouldNotFit) {
  Planned cluster(6);
  cluster.facts.groups_of_node_max = 4;
  EXPECT_THAT(cluster.run({.count = 10}), HasSubstr("room for 4 such copies"));
  EXPECT_EQ(cluster.run({.count = 6}), "");
}

TEST(Planner, RemovesNoNodeIfTheOthersHadNoRoomForTheCopiesOfSubscriptions) {
  Planned cluster(6);
  cluster.facts.groups_of_node_max = 4;
  EXPECT_EQ(cluster.run({.count = 8}), "");
  EXPECT_THAT(cluster.run({.kind = Action::vacate, .node = NodeId(6)}),
              HasSubstr("room for 4 such copies"));
}

}  // namespace
}  // namespace coterie::shard
