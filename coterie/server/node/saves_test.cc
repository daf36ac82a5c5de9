// Snapshots that clients ask for, on whole nodes in a simulated world.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_test_util.h"

namespace coterie::node::testing {
namespace {

std::string save(NodeCluster& cluster, uint64_t id) {
  Ticket ticket = 0;
  cluster.simulation.poke(NodeId(id), [&] { ticket = cluster.at(id)->node()->save().value(); });
  cluster.run_until([&] { return cluster.at(id)->replies.contains(ticket); });
  return cluster.at(id)->replies[ticket];
}

TEST(Saves, AreDurableWhenTheyAreAnswered) {
  NodeCluster cluster(3);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.whole(); }));
  for (const uint64_t id : {1u, 2u, 3u}) {
    ASSERT_TRUE(cluster.set(id, "key", "value"));
    const NodeStatus before = cluster.at(id)->node()->status();
    EXPECT_EQ(before.saves.changes, id);
    EXPECT_EQ(save(cluster, id), "+OK\r\n");
    EXPECT_EQ(save(cluster, id), "+OK\r\n");  // with nothing new
    EXPECT_EQ(cluster.at(id)->node()->status().saves.changes, 0u);
    cluster.simulation.crash(NodeId(id));
    cluster.simulation.start(NodeId(id));
    ASSERT_TRUE(cluster.run_until([&] { return cluster.whole(); }));
    EXPECT_GE(cluster.at(id)->node()->status().snapshot, before.applied);
  }
}

TEST(Saves, OnAFullDiskAreAnsweredWithAnError) {
  NodeCluster cluster(1);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.whole(); }));
  cluster.fill(1, 5);
  cluster.disk(1).set_capacity(cluster.disk(1).used_bytes());
  EXPECT_THAT(save(cluster, 1), ::testing::StartsWith("-ERR the snapshot was not written"));
  EXPECT_TRUE(cluster.at(1)->node()->status().saves.failed);
  cluster.disk(1).set_capacity(uint64_t{1} << 40);
  EXPECT_EQ(save(cluster, 1), "+OK\r\n");
  EXPECT_FALSE(cluster.at(1)->node()->status().saves.failed);
}

}  // namespace
}  // namespace coterie::node::testing
