// The groups report their evictions to every node. Real nodes lose some counts when a leader changes.
#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"

namespace coterie::shard {
namespace {

TEST(EvictedCounts, AreExactAtEveryNode) {
  NodeCluster cluster(3);
  ASSERT_TRUE(cluster.becomes_whole());
  cluster.simulation.run_for(seconds(2));
  ASSERT_EQ(cluster.ask({numbered(state::number::configure), "maxmemory", "500000",
                         "maxmemory-policy", "allkeys-lru"}),
            "+OK\r\n");
  cluster.shard(3);

  constexpr uint64_t written = 150;
  for (uint64_t key = 0; key < written; ++key)
    ASSERT_TRUE(cluster.set(1, std::to_string(key), std::string(10'000, 'x')));
  cluster.simulation.run_for(seconds(3));
  const uint64_t kept = cluster.node(1).status().keys;
  EXPECT_GT(kept, 40u);
  EXPECT_LT(kept, 50u);
  for (uint64_t id = 1; id <= 3; ++id)
    EXPECT_EQ(cluster.at(id)->activity.counters.evicted, written - kept) << "node " << id;
}

}  // namespace
}  // namespace coterie::shard
