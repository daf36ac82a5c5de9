// A sharded cluster whose syncs take up to two seconds is slow, but refuses nothing.
#include <gmock/gmock.h>

#include "coterie/server/node/messages/backup_groups.h"
#include "coterie/server/shard/sharded_node_test_util.h"
#include "coterie/server/state/execution/command_table.h"

namespace coterie::shard {
namespace {

using ::testing::StartsWith;

class ShardsOnSlowDisks : public ::testing::Test {
 protected:
  static constexpr uint64_t seeds = 4;

  void start(uint64_t seed, const std::vector<uint64_t>& slow_nodes, Duration sync_time) {
    cluster_.emplace(3, seed);
    cluster_->change({.count = 4});
    ASSERT_TRUE(cluster_->settles());
    set_sync_time(slow_nodes, sync_time);
  }
  void set_sync_time(const std::vector<uint64_t>& nodes, Duration time) {
    for (const uint64_t node : nodes) {
      auto& disk = cluster_->simulation.disk(NodeId(node));
      sim::DiskOptions options = disk.options();
      options.syncs_overlap = true;
      options.sync_delay = sim::Delay::constant(time);
      disk.set_options(options);
    }
  }
  // The four keys are in four groups.
  std::string write_across_groups() {
    return cluster_->run({"mset", "a", "1", "b", "1", "c", "1", "d", "1"});
  }

  std::optional<testing::ShardedProcesses> cluster_;
};

TEST_F(ShardsOnSlowDisks, CommitTransactionsAcrossGroups) {
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    start(seed, {1, 2, 3}, milliseconds(500) * static_cast<int64_t>(seed));
    EXPECT_EQ(write_across_groups(), "+OK\r\n") << seed;
    EXPECT_EQ(cluster_->run({"del", "a", "b", "c"}), ":3\r\n") << seed;
    EXPECT_EQ(cluster_->run({"flushall"}), "+OK\r\n") << seed;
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
    cluster_->simulation.poke(NodeId(1), [&] {
      const auto keep = [&](const std::string& reply) { replies.push_back(reply); };
      for (uint64_t i = 0; i < 16; ++i)
        cluster_->at(1).write(10 + i, {"incr", "key " + std::to_string(i)}, keep);
    });
    EXPECT_EQ(write_across_groups(), "+OK\r\n") << seed;
    ASSERT_TRUE(cluster_->until([&] { return replies.size() == 16; }));
    EXPECT_THAT(replies, ::testing::Each(":1\r\n")) << seed;
  }
}

TEST_F(ShardsOnSlowDisks, BeginABackup) {
  start(1, {1, 2, 3}, seconds(2));
  const auto begin = [](node::Node& node) {
    return node.read_backup(99, {node::BackupRequest::Kind::snapshot});
  };
  EXPECT_THAT(cluster_->await(begin), ::testing::HasSubstr(std::string(node::groups_magic)));
}

TEST_F(ShardsOnSlowDisks, MoveSlots) {
  start(1, {1, 2, 3}, seconds(2));
  ASSERT_EQ(write_across_groups(), "+OK\r\n");
  cluster_->change(
      {.kind = node::ShardChange::Kind::move, .group = GroupId(5), .slots = {0, 4000}});
  EXPECT_FALSE(cluster_->health()->settled());
  EXPECT_TRUE(cluster_->settles());
  EXPECT_EQ(cluster_->run({"exists", "a", "b", "c", "d"}), ":4\r\n");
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
  for (uint64_t node = 1; node <= 3; ++node) {
    simulation.poke(NodeId(node), [&, node] {
      testing::ShardedProcess& process = cluster_->at(node);
      const std::string_view name[] = {"script", "load"}, source[] = {"return 1"};
      const auto& load = *state::command_table().find(name);  // it goes to the control group
      process.waiting[process.node->router().write({10}, load, 0, source, {})] =
          [&](const std::string& reply) { answered += reply[0] == '$' ? 1 : 0; };
    });
  }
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
