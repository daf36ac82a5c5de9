// Nodes that may keep a few entries in memory, and whose logs hold a hundred.
#include "coterie/server/node/replica/log_window.h"

#include <algorithm>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"

namespace coterie::node::testing {
namespace {

class SmallWindow : public ::testing::Test {
 protected:
  static constexpr uint64_t window_bytes = 16u << 10;

  void SetUp() override {
    cluster.options.replica.memory_log_bytes = window_bytes;
    cluster.options.replica.snapshot_log_bytes = 64u << 20;
    cluster.options.replica.catch_up_log_bytes = 64u << 10;
    cluster.restart_all();
    ASSERT_TRUE(becomes_whole());
    leader = cluster.leader();
    follower = leader % 3 + 1;
  }
  void write() {
    cluster.fill(leader, 50);
    ASSERT_TRUE(cluster.set(leader, "middle", "in the middle"));
    cluster.fill(leader, 50);
  }
  void damage_middle(uint64_t node) {
    for (const std::string& name : cluster.disk(node).names()) {
      const size_t at = cluster.disk(node).content(name).find("in the middle");
      if (at != std::string::npos) cluster.disk(node).flip_bit(name, at, 0);
    }
  }
  bool becomes_whole() {
    return cluster.run_until([&] {
      for (uint64_t id = 1; id <= 3; ++id) {
        if (const Replica* replica = cluster.replica(id))
          most_bytes = std::max(most_bytes, replica->raft().log_bytes());
      }
      return cluster.whole() && cluster.replica(cluster.leader())->proposing();
    });
  }
  bool has_snapshot(uint64_t node) { return bool{cluster.replica(node)->raft().snapshot().index}; }

  NodeCluster cluster{3};
  uint64_t leader = 0, follower = 0;
  uint64_t most_bytes = 0;
};

TEST_F(SmallWindow, AFollowerIsFedFromTheDiskWhileWritersGoOn) {
  cluster.simulation.crash(NodeId(follower));
  write();
  const uint64_t slowed = reached("catch-up: writers are slowed");
  cluster.simulation.start(NodeId(follower));
  ASSERT_TRUE(becomes_whole());
  EXPECT_FALSE(has_snapshot(follower));
  EXPECT_LE(most_bytes, window_bytes);
  EXPECT_EQ(reached("catch-up: writers are slowed"), slowed);
}

TEST_F(SmallWindow, AStartReplaysTheLogInPieces) {
  write();
  cluster.restart_all();
  ASSERT_TRUE(becomes_whole());
  EXPECT_EQ(cluster.replica(follower)->state().keys(), 51u);
  EXPECT_LE(most_bytes, window_bytes);
}

TEST_F(SmallWindow, PressureAndOtherGroupsShrinkIt) {
  cluster.simulation.crash(NodeId(follower));
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(cluster.set(leader, "key", std::string(100, 'x')));
  Replica& replica = *inspect(cluster.control(leader));
  const auto entries_after = [&](const std::function<void()>& change) {
    cluster.simulation.poke(NodeId(leader), change);
    cluster.simulation.run_for(milliseconds(100));
    return replica.raft().last_index() - replica.raft().first_index();
  };
  const auto usual = entries_after([] {});
  ASSERT_GT(usual, 8);
  EXPECT_LE(entries_after([&] { replica.set_replicas_of_node(2); }), usual / 2);
  EXPECT_LE(entries_after([&] { replica.set_pressure(MemoryPressure::high); }), usual / 4);
}

TEST_F(SmallWindow, ALeaderWithADamagedEntrySendsASnapshot) {
  cluster.simulation.crash(NodeId(follower));
  write();
  damage_middle(leader);
  cluster.simulation.start(NodeId(follower));
  ASSERT_TRUE(becomes_whole());
  EXPECT_EQ(cluster.leader(), leader);
  EXPECT_TRUE(has_snapshot(follower));
}

TEST_F(SmallWindow, ANodeThatCannotReadWhatItMustApplyStopsAndIsRepaired) {
  write();
  cluster.restart(follower);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.replica(follower) != nullptr; }));
  damage_middle(follower);
  ASSERT_THAT(cluster.await_stop(follower), ::testing::HasSubstr("cannot be read back"));
  cluster.simulation.start(NodeId(follower));
  EXPECT_TRUE(becomes_whole());
}

TEST_F(SmallWindow, ALeaderDoesNotOutrunItsOwnDisk) {
  cluster.options.replica.raft.in_flight_bytes_max = window_bytes;
  cluster.restart_all();
  ASSERT_TRUE(becomes_whole());
  leader = cluster.leader();
  cluster.fill(leader, 1);
  cluster.simulation.stall_disk(NodeId(leader));
  for (int i = 0; i < 40; ++i) {
    cluster.post(leader, {"set", "key", std::string(2'000, 'x')});
    cluster.simulation.run_for(milliseconds(5));
  }
  EXPECT_LT(cluster.replica(leader)->raft().log_bytes(), 2 * window_bytes);
  cluster.simulation.resume_disk(NodeId(leader));
  EXPECT_TRUE(cluster.run_until([&] { return cluster.at(leader)->replies.size() == 41; }));
}

}  // namespace
}  // namespace coterie::node::testing
