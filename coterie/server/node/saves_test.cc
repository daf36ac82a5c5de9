// Snapshots that clients ask for, on whole nodes in a simulated world.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"

namespace coterie::node::testing {
namespace {

TEST(Saves, AreDurableWhenTheyAreAnswered) {
  NodeCluster cluster(3);
  ASSERT_TRUE(cluster.becomes_whole());
  for (const uint64_t id : {1u, 2u, 3u}) {
    ASSERT_TRUE(cluster.set(id, "key", "value"));
    const NodeStatus before = cluster.control(id).status();
    EXPECT_EQ(before.saves.changes, id);
    EXPECT_EQ(cluster.save(id), "+OK\r\n");
    EXPECT_EQ(cluster.save(id), "+OK\r\n");  // with nothing new
    EXPECT_EQ(cluster.control(id).status().saves.changes, 0u);
    cluster.restart(id);
    ASSERT_TRUE(cluster.becomes_whole());
    EXPECT_GE(cluster.control(id).status().snapshot, before.applied);
  }
}

TEST(Saves, OnAFullDiskAreAnsweredWithAnError) {
  NodeCluster cluster(1);
  ASSERT_TRUE(cluster.becomes_whole());
  cluster.fill(1, 5);
  cluster.fill_disk(1);
  EXPECT_THAT(cluster.save(1), ::testing::StartsWith("-ERR the snapshot was not written"));
  EXPECT_TRUE(cluster.control(1).status().saves.failed);
  cluster.disk(1).set_capacity(uint64_t{1} << 40);
  EXPECT_EQ(cluster.save(1), "+OK\r\n");
  EXPECT_FALSE(cluster.control(1).status().saves.failed);
}

}  // namespace
}  // namespace coterie::node::testing
