// Clusters whose nodes know different feature levels: the log is written at the level that all
// members know, rises once when the last has learned, and does not fall.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/features.h"
#include "coterie/server/host/testing/node_cluster.h"

namespace coterie::node::testing {
namespace {

class FeatureLevels : public ::testing::Test {
 protected:
  static constexpr uint64_t nodes = 3;
  static constexpr uint16_t old = first_level_of(Feature::baseline);

  // The node starts again as a program that knows that level.
  void restart(uint64_t id, uint16_t level) {
    cluster.options.replica.feature_level = level;
    cluster.restart(id);
  }
  void install(uint64_t id, uint16_t level) {
    restart(id, level);
    ASSERT_TRUE(cluster.run_until([&] { return cluster.leader() != 0 && cluster.agree(); }));
  }
  bool comes_to(uint16_t wanted) {
    return cluster.run_until([&] { return level() == wanted; });
  }
  // Of the states, when all agree; 0: they do not.
  uint16_t level() {
    return cluster.agree() ? cluster.replica(1)->state().feature_level() : uint16_t{0};
  }
  // The levels of all entries that a node keeps do not fall.
  void expect_levels_to_rise(uint64_t id) {
    const raft::Raft& raft = cluster.replica(id)->raft();
    uint16_t before = 0;
    for (Index at = raft.first_index(); at <= raft.last_index(); at = at.next()) {
      const Entry* entry = raft.entry_at(at);
      ASSERT_NE(entry, nullptr);
      EXPECT_GE(entry->feature_level, before) << at.value;
      before = entry->feature_level;
    }
  }

  NodeCluster cluster{nodes};
};

TEST_F(FeatureLevels, ANewClusterBeginsAtTheHighest) {
  ASSERT_TRUE(comes_to(feature_level_known));
  EXPECT_TRUE(cluster.set(1, "key", "value"));
  expect_levels_to_rise(2);
}

TEST_F(FeatureLevels, OneAfterTheOtherIsUpgraded) {
  for (uint64_t id = 1; id <= nodes; ++id) install(id, old);
  cluster.fill(1, 40);  // enough for snapshots
  for (uint64_t id = 1; id <= nodes; ++id) {
    ASSERT_TRUE(cluster.comes_to_agree());
    EXPECT_EQ(level(), old);
    install(id, feature_level_known);
    cluster.fill(id, 40);
  }
  ASSERT_TRUE(comes_to(feature_level_known));
  for (uint64_t id = 1; id <= nodes; ++id) expect_levels_to_rise(id);
  // Another leader goes on at it, and so does who starts from a snapshot.
  const uint64_t first = cluster.leader();
  cluster.simulation.crash(NodeId(first));
  ASSERT_TRUE(cluster.elects());
  cluster.fill(cluster.leader(), 60);
  cluster.simulation.start(NodeId(first));
  ASSERT_TRUE(comes_to(feature_level_known));
  for (uint64_t id = 1; id <= nodes; ++id) expect_levels_to_rise(id);
}

TEST_F(FeatureLevels, WhoWasNotHeardHoldsItBack) {
  for (uint64_t id = 1; id <= nodes; ++id) install(id, old);
  cluster.simulation.crash(NodeId(3));
  install(1, feature_level_known);
  install(2, feature_level_known);
  cluster.simulation.run_for(seconds(10));
  EXPECT_EQ(level(), old);
  install(3, feature_level_known);
  EXPECT_TRUE(comes_to(feature_level_known));
}

TEST_F(FeatureLevels, TheLastOldNodeHoldsItBackWhileItsDiskIsReplaced) {
  for (uint64_t id = 1; id <= nodes; ++id) install(id, old);
  install(1, feature_level_known);
  install(2, feature_level_known);
  ASSERT_TRUE(comes_to(old));
  cluster.options.replica.feature_level = old;
  cluster.restart_empty(3);
  cluster.simulation.run_for(seconds(5));
  EXPECT_EQ(level(), old);
  install(3, feature_level_known);
  EXPECT_TRUE(comes_to(feature_level_known));
}

TEST_F(FeatureLevels, OneMemberHoldsItBackUntilItIsReleased) {
  const auto hold = [&](uint16_t at) {
    cluster.control(2).set_parameters({.feature_level_max = at});
    cluster.simulation.poke(NodeId(2));
  };
  hold(old);  // before the cluster is bootstrapped
  ASSERT_TRUE(comes_to(old));
  for (const uint64_t id : {1u, 3u}) install(id, feature_level_known);
  cluster.simulation.run_for(seconds(5));
  ASSERT_TRUE(comes_to(old));
  const FeatureLevelStatus shown = cluster.control(3).status().feature_level;
  EXPECT_EQ(std::tuple(shown.in_force, shown.known, shown.held_at),
            std::tuple(old, feature_level_known, old));
  hold(0);
  ASSERT_TRUE(comes_to(feature_level_known));
  hold(old);  // too late
  cluster.fill(1, 5);
  EXPECT_TRUE(comes_to(feature_level_known));
  expect_levels_to_rise(2);
}

TEST_F(FeatureLevels, ARiseIsFollowedByASnapshotButABootstrapIsNot) {
  const auto snapshots = [&] {
    int count = 0;
    for (uint64_t id = 1; id <= nodes; ++id)
      count += cluster.replica(id)->raft().snapshot().index ? 1 : 0;
    return count;
  };
  for (uint64_t id = 1; id <= nodes; ++id) install(id, old);
  cluster.simulation.run_for(seconds(2));
  EXPECT_EQ(snapshots(), 0);
  for (uint64_t id = 1; id <= nodes; ++id) install(id, feature_level_known);
  EXPECT_TRUE(cluster.run_until([&] { return snapshots() == 3; }));
}

TEST_F(FeatureLevels, OlderNodesAreRefusedAndAMajorityRaisesTheirData) {
  constexpr uint16_t of_version_0_3 = 9;
  for (uint64_t id = 1; id <= nodes; ++id) restart(id, of_version_0_3);
  ASSERT_TRUE(comes_to(of_version_0_3));
  ASSERT_TRUE(cluster.set(1, "key", "value"));
  restart(1, feature_level_known);
  cluster.simulation.run_for(seconds(5));
  EXPECT_GT(
      cluster.lines_with("node 2 is refused, because it runs a version before 0.5: stop all nodes"),
      0);
  EXPECT_THAT(cluster.control(1).status().not_ready_reason, ::testing::HasSubstr("stop all nodes"));
  EXPECT_TRUE(cluster.replica(1)->freshness().has_old_data);

  cluster.simulation.crash(NodeId(3));
  restart(2, feature_level_known);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.control(1).status().ready; }));
  EXPECT_FALSE(cluster.replica(1)->freshness().has_old_data);
  EXPECT_EQ(cluster.replica(1)->state().feature_level(), old) << "node 3 may come back with 0.5";
  EXPECT_EQ(cluster.replica(1)->state().keys(), 1u);
  cluster.simulation.start(NodeId(3));
  EXPECT_TRUE(comes_to(feature_level_known));
  for (uint64_t id = 1; id <= nodes; ++id) expect_levels_to_rise(id);
}

TEST_F(FeatureLevels, APeerThatHoldsTheLevelBelowTheBaselineIsRefusedUntilItLetsGo) {
  cluster.control(2).set_parameters({.feature_level_max = old - 1});
  cluster.simulation.run_for(seconds(3));
  EXPECT_GT(cluster.lines_with("node 2 is refused, because its feature-level-max is below 18"), 0);
  cluster.simulation.poke(NodeId(2), [&] { cluster.control(2).set_parameters({}); });
  EXPECT_TRUE(comes_to(feature_level_known));
}

TEST_F(FeatureLevels, WhoFallsBackIsNamed) {
  ASSERT_TRUE(comes_to(feature_level_known));
  restart(3, old);
  EXPECT_TRUE(cluster.run_until([&] {
    return cluster.lines_with(
               "node 3 runs an older version that cannot read this cluster's log any more") > 0;
  }));
}

}  // namespace
}  // namespace coterie::node::testing
