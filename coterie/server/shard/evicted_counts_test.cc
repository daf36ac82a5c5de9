// The groups report their evictions to every node. Real nodes lose some counts when a leader changes.
#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_test_util.h"
#include "coterie/server/node/messages/shard_health.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::shard {
namespace {

TEST(EvictedCounts, AreExactAtEveryNode) {
  node::testing::NodeCluster cluster(3);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.whole(); }));
  node::Node& entry = cluster.at(1)->whole_node();
  const auto write = [&](const state::CommandDefinition& command,
                         const std::vector<std::string_view>& args) {
    node::Ticket ticket{};
    cluster.simulation.poke(NodeId(1),
                            [&] { ticket = entry.router().write({1}, command, 0, args, {}); });
    cluster.run_until([&] { return cluster.at(1)->replies.contains(ticket); });
    return cluster.at(1)->replies[ticket];
  };
  cluster.simulation.run_for(seconds(2));
  ASSERT_EQ(write(*state::command_by_number(state::number::configure),
                  {"maxmemory", "500000", "maxmemory-policy", "allkeys-lru"}),
            "+OK\r\n");
  cluster.simulation.poke(NodeId(1), [&] { entry.shards()->change({.count = 3}); });
  cluster.simulation.run_for(seconds(8));
  ASSERT_TRUE(entry.shards()->health() && entry.shards()->health()->settled());

  constexpr uint64_t written = 150;
  for (uint64_t key = 0; key < written; ++key)
    ASSERT_EQ(write(*state::find_command("set"), {std::to_string(key), std::string(10'000, 'x')}),
              "+OK\r\n");
  cluster.simulation.run_for(seconds(3));
  const uint64_t kept = entry.status().keys;
  EXPECT_GT(kept, 40u);
  EXPECT_LT(kept, 50u);
  for (uint64_t id = 1; id <= 3; ++id)
    EXPECT_EQ(cluster.at(id)->activity.counters.evicted, written - kept) << "node " << id;
}

}  // namespace
}  // namespace coterie::shard
