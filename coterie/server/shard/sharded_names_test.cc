// ONCE and FENCE on whole nodes: through the first sharding, the upgrade of data below level 13, and slot moves.
#include <gmock/gmock.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::shard::testing {
namespace {

void expect_names_known(NodeCluster& cluster) {
  for (const std::string key : {"{a}", "{b}"}) {
    EXPECT_EQ(cluster.ask({"once", key, "1", "incr", key}), ":1\r\n");
    EXPECT_THAT(cluster.ask({"fence", key, "6", "incr", key}),
                ::testing::StartsWith("-STALETOKEN"));
  }
}

void use_names(NodeCluster& cluster) {
  for (const std::string key : {"{a}", "{b}"}) {
    EXPECT_EQ(cluster.ask({"once", key, "1", "incr", key}), ":1\r\n");
    EXPECT_EQ(cluster.ask({"fence", key, "7", "incr", key}), ":2\r\n");
  }
}

TEST(ShardedNames, OutliveTheFirstShardingAndTheirGroup) {
  NodeCluster cluster(for_shards());
  use_names(cluster);
  ASSERT_TRUE(cluster.settles_after({.count = 2}));
  expect_names_known(cluster);
  EXPECT_EQ(cluster.ask({"once", "later", "1", "incr", "{a}"}), ":3\r\n");
  ASSERT_TRUE(
      cluster.settles_after({.kind = node::ShardChange::Kind::remove, .group = GroupId(3)}));
  EXPECT_EQ(cluster.ask({"once", "later", "1", "incr", "{a}"}), ":3\r\n");
}

TEST(ShardedNames, LeaveTheControlGroupAfterAnUpgrade) {
  NodeCluster cluster(for_shards(3, 1, [](auto& options) { options.replica.feature_level = 12; }));
  use_names(cluster);
  ASSERT_TRUE(cluster.settles_after({.count = 2}));
  const auto in_control = [&] {
    return node::live_state(cluster.node(1).control())->data().once.clients();
  };
  EXPECT_EQ(in_control(), 2u);
  cluster.options.replica.feature_level = feature_level_known;
  cluster.crash_all();
  cluster.start_all();
  ASSERT_TRUE(cluster.run_until([&] { return !cluster.node(1).freshness().has_old_data; }));
  expect_names_known(cluster);
  EXPECT_TRUE(cluster.run_until([&] { return in_control() == 0; }));
  expect_names_known(cluster);
}

TEST(ShardedNames, ATokenOfAQuietGroupIsAboveTheOlderOnesOfABusyGroup) {
  NodeCluster cluster(for_shards());
  ASSERT_TRUE(cluster.settles_after({.count = 2}));
  const auto token = [&](const std::string& key) {
    return std::stoull(cluster.ask({"set", key, "me", "token"}).substr(1));
  };
  cluster.ask({"eval", "for i = 1, 1000 do redis.call('incr', KEYS[1]) end", "1", "{b}busy"});
  const uint64_t older = token("{b}lock");
  cluster.simulation.run_for(seconds(2));
  EXPECT_GT(token("{a}lock"), older);
}

}  // namespace
}  // namespace coterie::shard::testing
