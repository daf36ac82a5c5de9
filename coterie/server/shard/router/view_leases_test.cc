// Every group has the lease of a view, so a renewal and the closing must reach them all.
#include "coterie/server/state/data/view_leases.h"

#include <gtest/gtest.h>

#include "coterie/server/shard/router/testing/memory_cluster.h"

namespace coterie::shard {
namespace {

TEST(ShardedViewLease, IsRenewedAndEndedInTheDataGroups) {
  MemoryCluster cluster(1, 2);
  cluster.run({"view", "open", "TTL", "1000"});
  const state::StateData& group = cluster.state(GroupId(2)).data();
  ASSERT_NE(group.views, nullptr);
  const std::string id = group.views->all.back().id;
  EXPECT_EQ(cluster.run({"view", "renew", id, "TTL", "60000"}), "+OK\r\n");
  cluster.pass(seconds(10));
  EXPECT_NE(state::find_view(group, id), nullptr);
  EXPECT_EQ(cluster.run({"view", "close", id}), ":1\r\n");
  cluster.expect_clean();
  EXPECT_EQ(state::find_view(group, id), nullptr);
}

}  // namespace
}  // namespace coterie::shard
