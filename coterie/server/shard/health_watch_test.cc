// What operators and their tools are told about a sharded cluster.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/shard/router/coordinator.h"

namespace coterie::shard::testing {
namespace {

TEST(ShardHealth, ARestartedNodeIsReadyWhenItsReplicasHaveCaughtUp) {
  NodeCluster cluster(for_shards(5, 1));
  ASSERT_TRUE(cluster.settles_after({.count = 1}));
  ASSERT_THAT(cluster.health()->groups[1].record.members,
              ::testing::UnorderedElementsAre(NodeId(1), NodeId(2), NodeId(3)));
  cluster.simulation.crash(NodeId(2));
  cluster.simulation.run_for(seconds(3));
  EXPECT_EQ(cluster.health()->groups[1].copies_up(), 2u);
  EXPECT_EQ(cluster.health()->groups[0].copies_up(), 4u);
  cluster.simulation.crash(NodeId(3));
  cluster.simulation.run_for(seconds(6));
  EXPECT_FALSE(cluster.health()->groups[1].status.leader);
  EXPECT_EQ(cluster.node(1).not_ready_reason(), "") << "it goes on serving other groups";

  cluster.restart(1);
  cluster.simulation.run_for(seconds(6));
  EXPECT_EQ(cluster.node(1).not_ready_reason(), "its replica of group 2 is catching up");
  EXPECT_FALSE(cluster.node(1).status().ready);
  cluster.simulation.start(NodeId(2));
  cluster.simulation.start(NodeId(3));
  ASSERT_TRUE(cluster.run_until([&] { return cluster.node(1).not_ready_reason().empty(); }));

  cluster.simulation.run_for(seconds(2));
  cluster.restart_empty(3);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.node(3).not_ready_reason().empty(); }));
  const state::State* copied = node::live_state(cluster.node(3).groups().find(GroupId(2)));
  ASSERT_NE(copied, nullptr);
  EXPECT_EQ(copied->keys(), 1u);
}

TEST(ShardHealth, TheLastReportOfADeadLeaderDoesNotSayWhoIsUp) {
  NodeCluster cluster(for_shards(5, 1));
  ASSERT_TRUE(cluster.settles_after({.count = 1}));
  const auto group = [&] { return cluster.node(5).shards()->group_status(GroupId(2)); };
  cluster.simulation.run_for(seconds(5));
  const NodeId leader = group().leader, follower(leader.value % 3 + 1);
  cluster.simulation.crash(follower);
  cluster.simulation.run_for(seconds(3));
  ASSERT_THAT(group().unreachable, ::testing::ElementsAre(follower));
  cluster.simulation.crash(leader);
  cluster.simulation.run_for(seconds(6));
  EXPECT_THAT(group().unreachable, ::testing::UnorderedElementsAre(leader, follower));
}

TEST(ShardHealth, ANodeWithANewDiskWaitsForAGroupThatItHadPassedOver) {
  NodeCluster cluster(for_shards(5, 1));
  ASSERT_TRUE(cluster.settles_after({.count = 2}));
  const auto groups = cluster.health()->groups;
  std::vector<NodeId> only_there = groups[1].record.members;
  for (const NodeId node : groups[2].record.members) std::erase(only_there, node);
  ASSERT_EQ(only_there.size(), 2u);
  cluster.simulation.crash(only_there[0]);
  cluster.restart_empty(only_there[1].value);
  const auto reason = [&] { return cluster.node(only_there[1].value).not_ready_reason(); };
  ASSERT_TRUE(cluster.run_until([&] { return reason().empty(); }));
  cluster.simulation.start(only_there[0]);
  ASSERT_TRUE(
      cluster.run_until([&] { return reason() == "its replica of group 2 is catching up"; }));
  EXPECT_TRUE(cluster.run_until([&] { return reason().empty(); }));
}

TEST(ShardHealth, AMoveToAGroupWithoutALeaderStalls) {
  NodeCluster cluster(for_shards(3, 2));
  ASSERT_TRUE(cluster.settles_after({.count = 3, .copies = 1}));
  cluster.simulation.run_for(seconds(2));
  cluster.change({.kind = node::ShardChange::Kind::move, .group = GroupId(4), .slots = {0, 99}});
  cluster.simulation.crash(NodeId(3));
  cluster.simulation.run_for(seconds(40));
  const auto health = cluster.health();
  ASSERT_EQ(health->moves.size(), 1u);
  EXPECT_EQ(health->moves[0].slots, 100u);
  EXPECT_GE(health->moves[0].stalled, seconds(30));
  EXPECT_THAT(node::shard_health_info(*health), ::testing::HasSubstr("group4:leader=0,here=0,"));
  cluster.simulation.start(NodeId(3));
  EXPECT_TRUE(cluster.settles());
}

TEST(ShardHealth, ALockAgesWhileItsHomeIsDown) {
  NodeCluster cluster(for_shards(3, 3));
  ASSERT_TRUE(cluster.settles_after({.count = 3, .copies = 1}));
  cluster.simulation.crash(NodeId(3));
  cluster.simulation.poke(NodeId(1), [&] {
    const state::Lock lock{.id = {NodeId(3), 1, 1}, .home = GroupId(4), .all = true};
    send_operation(cluster.node(1).groups(), GroupId(3), lock, {});
  });
  cluster.simulation.run_for(seconds(20));
  EXPECT_NEAR(static_cast<double>(cluster.health()->groups[2].status.oldest_lock_ms), 19'500,
              1'000);
  cluster.simulation.start(NodeId(3));
  cluster.simulation.run_for(seconds(10));
  EXPECT_EQ(cluster.health()->groups[2].status.oldest_lock_ms, 0u);
}

}  // namespace
}  // namespace coterie::shard::testing
