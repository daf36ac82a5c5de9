// What holds for one group holds for several: the order of a connection, and the vote of a witness.
#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/shard/groups/local_delays.h"
#include "coterie/server/shard/groups/node_groups.h"

namespace coterie::shard {
namespace {

TEST(OnePath, APipelineKeepsItsOrderWhileTheClusterIsSharded) {
  NodeCluster cluster(for_shards());
  const uint64_t follower = cluster.node(1).leader().value % 3 + 1;
  int sent = 0, answered = 0;
  const auto write = [&] {
    cluster.at(follower)->write(7, {"incr", "counter"},
                                [&, own = ++sent](const std::string& reply) {
                                  EXPECT_EQ(reply, fmt::format(":{}\r\n", own));
                                  ++answered;
                                });
  };
  cluster.post(1, [](node::Node& node) { return node.shards()->change({.count = 2}); });
  for (int i = 0; i < 600; ++i) {
    cluster.simulation.poke(NodeId(follower), write);
    cluster.simulation.run_for(microseconds(100));
  }
  ASSERT_NE(cluster.node(follower).groups().map(), nullptr);
  EXPECT_TRUE(cluster.run_until([&] { return answered == 600; }));
}

TEST(LocalDelays, GroupsOvertakeEachOtherButNotThemselves) {
  LocalDelays delays([ms = 4]() mutable { return milliseconds(--ms); });
  std::string order;
  delays.hold(GroupId(2), Instant{0}, [&] { order += 'a'; });
  delays.hold(GroupId(2), Instant{0}, [&] { order += 'b'; });
  delays.hold(GroupId(3), Instant{0}, [&] { order += 'c'; });
  delays.deliver_due(Instant{0} + milliseconds(2));
  EXPECT_EQ(order, "c");
  delays.deliver_due(delays.next_deadline());
  EXPECT_EQ(order, "cab");
}

TEST(ShardedWitness, KeepsEveryGroupAvailableWithoutAnyKeys) {
  NodeCluster cluster(for_shards(3, 1, [](node::NodeOptions& options) {
    options.replica.raft.witness = true;
    options.replica.request_timeout = seconds(10);
  }));
  ASSERT_TRUE(cluster.settles_after({.count = 2}));
  EXPECT_EQ(cluster.health()->groups.back().record.witness, NodeId(3));
  cluster.simulation.crash(NodeId(2));
  EXPECT_EQ(cluster.ask({"mset", "a", "1", "b", "2"}), "+OK\r\n");
  cluster.simulation.run_for(seconds(5));
  EXPECT_EQ(cluster.health()->groups.back().copies_up(), 1u);
  ASSERT_EQ(cluster.node(3).held_groups().size(), 3u);
  for (const auto& [id, group] : cluster.node(3).held_groups())
    EXPECT_EQ(group->snapshot()->keys(), 0u);
}

}  // namespace
}  // namespace coterie::shard
