// Clusters whose nodes know different feature levels: the log is written at the level that all
// members know, rises once when the last has learned, and does not fall.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_test_util.h"

namespace coterie::node::testing {
namespace {

class FeatureLevels : public ::testing::Test {
 protected:
  static constexpr uint64_t nodes = 3;

  // The node starts again as a program that knows that level.
  void install(uint64_t id, uint16_t level) {
    cluster.options.replica.feature_level = level;
    cluster.simulation.crash(NodeId(id));
    cluster.simulation.start(NodeId(id));
    ASSERT_TRUE(cluster.run_until([&] { return cluster.leader() != 0 && cluster.agree(); }));
  }
  // Of the states, when all agree; 0: they do not.
  uint16_t level() {
    return cluster.agree() ? cluster.replica(1)->state().feature_level() : uint16_t{0};
  }
  bool said(const std::string& text) {
    const auto& lines = cluster.simulation.log_lines();
    return std::any_of(lines.begin(), lines.end(), [&](const sim::LogLine& line) {
      return line.text.find(text) != std::string::npos;
    });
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
  ASSERT_TRUE(cluster.run_until([&] { return level() == feature_level_known; }));
  EXPECT_TRUE(cluster.set(1, "key", "value"));
  expect_levels_to_rise(2);
}

TEST_F(FeatureLevels, OneAfterTheOtherIsUpgraded) {
  for (uint64_t id = 1; id <= nodes; ++id) install(id, 1);
  cluster.fill(1, 40);  // enough for snapshots
  for (uint64_t id = 1; id <= nodes; ++id) {
    ASSERT_TRUE(cluster.run_until([&] { return cluster.agree(); }));
    EXPECT_EQ(level(), 1);
    install(id, feature_level_known);
    cluster.fill(id, 40);
  }
  ASSERT_TRUE(cluster.run_until([&] { return level() == feature_level_known; }));
  for (uint64_t id = 1; id <= nodes; ++id) expect_levels_to_rise(id);
  // Another leader goes on at it, and so does who starts from a snapshot.
  const uint64_t first = cluster.leader();
  cluster.simulation.crash(NodeId(first));
  ASSERT_TRUE(cluster.run_until([&] { return cluster.leader() != 0; }));
  cluster.fill(cluster.leader(), 60);
  cluster.simulation.start(NodeId(first));
  ASSERT_TRUE(cluster.run_until([&] { return level() == feature_level_known; }));
  for (uint64_t id = 1; id <= nodes; ++id) expect_levels_to_rise(id);
}

TEST_F(FeatureLevels, WhoWasNotHeardHoldsItBack) {
  for (uint64_t id = 1; id <= nodes; ++id) install(id, 1);
  cluster.simulation.crash(NodeId(3));
  install(1, feature_level_known);
  install(2, feature_level_known);
  cluster.simulation.run_for(seconds(10));
  EXPECT_EQ(level(), 1);
  install(3, feature_level_known);
  EXPECT_TRUE(cluster.run_until([&] { return level() == feature_level_known; }));
}

TEST_F(FeatureLevels, TheLastOldNodeHoldsItBackWhileItsDiskIsReplaced) {
  constexpr uint16_t old = feature_level_known - 1;
  for (uint64_t id = 1; id <= nodes; ++id) install(id, old);
  install(1, feature_level_known);
  install(2, feature_level_known);
  ASSERT_TRUE(cluster.run_until([&] { return level() == old; }));
  cluster.simulation.crash(NodeId(3));
  cluster.simulation.wipe(NodeId(3));
  cluster.options.replica.feature_level = old;
  cluster.simulation.start(NodeId(3));
  cluster.simulation.run_for(seconds(5));
  EXPECT_EQ(level(), old);
  install(3, feature_level_known);
  EXPECT_TRUE(cluster.run_until([&] { return level() == feature_level_known; }));
}

TEST_F(FeatureLevels, OneMemberHoldsItBackUntilItIsReleased) {
  const auto hold = [&](uint16_t at) {
    cluster.at(2)->node()->set_parameters({.feature_level_max = at});
    cluster.simulation.poke(NodeId(2));
  };
  hold(5);  // before the cluster is bootstrapped
  ASSERT_TRUE(cluster.run_until([&] { return level() == 5; }));
  for (const uint64_t id : {1u, 3u}) install(id, feature_level_known);
  hold(6);
  cluster.simulation.run_for(seconds(5));
  ASSERT_TRUE(cluster.run_until([&] { return level() == 6; }));
  const FeatureLevelStatus shown = cluster.at(3)->node()->status().feature_level;
  EXPECT_EQ(std::tuple(shown.in_force, shown.known, shown.held_at),
            std::tuple(6, feature_level_known, 6));
  hold(0);
  ASSERT_TRUE(cluster.run_until([&] { return level() == feature_level_known; }));
  hold(6);  // too late
  cluster.fill(1, 5);
  EXPECT_TRUE(cluster.run_until([&] { return level() == feature_level_known; }));
  expect_levels_to_rise(2);
}

TEST_F(FeatureLevels, WhoFallsBackIsNamed) {
  ASSERT_TRUE(cluster.run_until([&] { return level() == feature_level_known; }));
  cluster.options.replica.feature_level = 1;
  cluster.simulation.crash(NodeId(3));
  cluster.simulation.start(NodeId(3));
  EXPECT_TRUE(cluster.run_until([&] {
    return said("node 3 runs an older version that cannot read this cluster's log any more");
  }));
}

}  // namespace
}  // namespace coterie::node::testing
