// A sharded cluster whose syncs take up to two seconds is slow, but refuses nothing.
#include <gmock/gmock.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/node/messages/backup_groups.h"

namespace coterie::shard {
namespace {

using ::testing::StartsWith;

class ShardsOnSlowDisks : public ::testing::Test {
 protected:
  static constexpr uint64_t seeds = 4;

  void start(uint64_t seed, const std::vector<uint64_t>& slow_nodes, Duration sync_time) {
    cluster_.emplace(for_shards(3, seed));
    ASSERT_TRUE(cluster_->settles_after({.count = 4}));
    set_sync_time(slow_nodes, sync_time);
  }
  void set_sync_time(const std::vector<uint64_t>& nodes, Duration time) {
    for (const uint64_t node : nodes) cluster_->set_sync_time(node, time, true);
  }
  // The four keys are in four groups.
  std::string write_across_groups() {
    return cluster_->ask({"mset", "a", "1", "b", "1", "c", "1", "d", "1"});
  }

  std::optional<NodeCluster> cluster_;
};

TEST_F(ShardsOnSlowDisks, CommitTransactionsAcrossGroups) {
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    start(seed, {1, 2, 3}, milliseconds(500) * static_cast<int64_t>(seed));
    EXPECT_EQ(write_across_groups(), "+OK\r\n") << seed;
    EXPECT_EQ(cluster_->ask({"del", "a", "b", "c"}), ":3\r\n") << seed;
    EXPECT_EQ(cluster_->ask({"flushall"}), "+OK\r\n") << seed;
  }
}

TEST_F(ShardsOnSlowDisks, ServeTheClientsOfANodeWhoseOwnDiskIsFast) {
  start(1, {2, 3}, seconds(2));
  EXPECT_EQ(write_across_groups(), "+OK\r\n");
}

TEST_F(ShardsOnSlowDisks, FailOverWithoutAnError) {
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    start(seed, {1, 2, 3}, seconds(2));
    cluster_->simulation.crash(NodeId(2 + seed % 2));
    std::vector<std::string> replies;
    const auto keep = [&](const std::string& reply) { replies.push_back(reply); };
    for (uint64_t i = 0; i < 16; ++i)
      cluster_->post(1, 10 + i, {"incr", "key " + std::to_string(i)}, keep);
    EXPECT_EQ(write_across_groups(), "+OK\r\n") << seed;
    ASSERT_TRUE(cluster_->run_until([&] { return replies.size() == 16; }));
    EXPECT_THAT(replies, ::testing::Each(":1\r\n")) << seed;
  }
}

TEST_F(ShardsOnSlowDisks, BeginABackup) {
  start(1, {1, 2, 3}, seconds(2));
  const auto begin = [](node::Node& node) {
    return node.read_backup(99, {node::BackupRequest::Kind::snapshot});
  };
  EXPECT_THAT(cluster_->ask(1, begin), ::testing::HasSubstr(std::string(node::groups_magic)));
}

TEST_F(ShardsOnSlowDisks, MoveSlots) {
  start(1, {1, 2, 3}, seconds(2));
  ASSERT_EQ(write_across_groups(), "+OK\r\n");
  cluster_->change(
      {.kind = node::ShardChange::Kind::move, .group = GroupId(5), .slots = {0, 4000}});
  EXPECT_FALSE(cluster_->health()->settled());
  EXPECT_TRUE(cluster_->settles());
  EXPECT_EQ(cluster_->ask({"exists", "a", "b", "c", "d"}), ":4\r\n");
}

TEST_F(ShardsOnSlowDisks, RepeatLostRequestsAsSoonAsEver) {
  start(1, {1, 2, 3}, seconds(2));
  ASSERT_EQ(write_across_groups(), "+OK\r\n");
  set_sync_time({1, 2, 3}, milliseconds(1));
  sim::Simulation& simulation = cluster_->simulation;
  simulation.run_for(seconds(5));  // the nodes still remember the slow syncs
  sim::LinkOptions lossy = simulation.options().link;
  lossy.loss_probability = 1;
  const sim::LinkOptions usual = simulation.options().link;
  simulation.set_links(lossy);
  int answered = 0;
  const auto count = [&](const std::string& reply) { answered += reply[0] == '$' ? 1 : 0; };
  for (uint64_t node = 1; node <= 3; ++node)  // it goes to the control group
    cluster_->post(node, 10, {"script", "load", "return 1"}, count);
  simulation.run_for(milliseconds(20));
  simulation.set_links(usual);
  simulation.run_for(seconds(2));
  EXPECT_EQ(answered, 3);
}

TEST_F(ShardsOnSlowDisks, ReturnToTheUsualTimeoutWithTheDisks) {
  start(1, {1, 2, 3}, seconds(2));
  ASSERT_EQ(write_across_groups(), "+OK\r\n");
  set_sync_time({1, 2, 3}, milliseconds(1));
  cluster_->simulation.run_for(seconds(40));
  cluster_->simulation.crash(NodeId(2));
  cluster_->simulation.crash(NodeId(3));
  const Instant began = cluster_->simulation.now();
  EXPECT_THAT(write_across_groups(), StartsWith("-UNKNOWN"));  // all groups may have voted
  EXPECT_LT(cluster_->simulation.now() - began, seconds(4));
}

}  // namespace
}  // namespace coterie::shard
