// Writes from the backlog of a node (EVENTUAL) that reach a sharded cluster.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/shard/router/testing/memory_cluster.h"
#include "coterie/server/state/eventual/eventual_marks.h"
#include "coterie/server/state/eventual/eventual_write.h"

namespace coterie::shard {
namespace {

TEST(ShardedBacklog, AWriteIsRecordedAsFailed) {
  MemoryCluster cluster(1, 2);
  PayloadBuilder write;
  state::begin_eventual_write(write, 1, MemoryCluster::start_ms, "default");
  write.append(state::encoded({"set", "a", "1"}));
  const std::string_view args[] = {"1", "7", write.view()};
  cluster.node().write(state::control_group,
                       *state::command_by_number(state::apply_eventual_number), args,
                       [](const Reply& /*reply*/) {}, {});
  cluster.settle();
  const state::StateData& control = cluster.state(state::control_group).data();
  ASSERT_EQ(state::eventual_failed(control, NodeId(1)), 1u);
  EXPECT_THAT(control.eventual->failures[0]->error, ::testing::HasSubstr("was sharded"));
  EXPECT_EQ(cluster.run({"exists", "a"}), ":0\r\n");
}

}  // namespace
}  // namespace coterie::shard
