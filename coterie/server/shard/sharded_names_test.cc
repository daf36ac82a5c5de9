// ONCE and FENCE on whole nodes: through the first sharding, the upgrade of data below level 13, and slot moves.
#include <gmock/gmock.h>

#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/shard/sharded_node_test_util.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::shard::testing {
namespace {

void expect_names_known(ShardedProcesses& cluster) {
  for (const std::string key : {"{a}", "{b}"}) {
    EXPECT_EQ(cluster.run({"once", key, "1", "incr", key}), ":1\r\n");
    EXPECT_THAT(cluster.run({"fence", key, "6", "incr", key}),
                ::testing::StartsWith("-STALETOKEN"));
  }
}

void use_names(ShardedProcesses& cluster) {
  for (const std::string key : {"{a}", "{b}"}) {
    EXPECT_EQ(cluster.run({"once", key, "1", "incr", key}), ":1\r\n");
    EXPECT_EQ(cluster.run({"fence", key, "7", "incr", key}), ":2\r\n");
  }
}

TEST(ShardedNames, OutliveTheFirstShardingAndTheirGroup) {
  ShardedProcesses cluster(3, 1);
  use_names(cluster);
  cluster.change({.count = 2});
  ASSERT_TRUE(cluster.settles());
  expect_names_known(cluster);
  EXPECT_EQ(cluster.run({"once", "later", "1", "incr", "{a}"}), ":3\r\n");
  cluster.change({.kind = node::ShardChange::Kind::remove, .group = GroupId(3)});
  ASSERT_TRUE(cluster.settles());
  EXPECT_EQ(cluster.run({"once", "later", "1", "incr", "{a}"}), ":3\r\n");
}

TEST(ShardedNames, LeaveTheControlGroupAfterAnUpgrade) {
  ShardedProcesses cluster(3, 1, nullptr,
                           [](auto& options) { options.replica.feature_level = 12; });
  use_names(cluster);
  cluster.change({.count = 2});
  ASSERT_TRUE(cluster.settles());
  const auto in_control = [&] {
    return node::live_state(cluster.at(1).node->control())->data().once.clients();
  };
  EXPECT_EQ(in_control(), 2u);
  cluster.options().replica.feature_level = feature_level_known;
  for (const NodeId id : cluster.simulation.nodes()) cluster.simulation.crash(id);
  for (const NodeId id : cluster.simulation.nodes()) cluster.simulation.start(id);
  ASSERT_TRUE(cluster.until([&] { return !cluster.at(1).node->freshness().has_old_data; }));
  expect_names_known(cluster);
  EXPECT_TRUE(cluster.until([&] { return in_control() == 0; }));
  expect_names_known(cluster);
}

TEST(ShardedNames, ATokenOfAQuietGroupIsAboveTheOlderOnesOfABusyGroup) {
  ShardedProcesses cluster(3, 1);
  cluster.change({.count = 2});
  ASSERT_TRUE(cluster.settles());
  const auto token = [&](const std::string& key) {
    return std::stoull(cluster.run({"set", key, "me", "token"}).substr(1));
  };
  cluster.run({"eval", "for i = 1, 1000 do redis.call('incr', KEYS[1]) end", "1", "{b}busy"});
  const uint64_t older = token("{b}lock");
  cluster.simulation.run_for(seconds(2));
  EXPECT_GT(token("{a}lock"), older);
}

}  // namespace
}  // namespace coterie::shard::testing
