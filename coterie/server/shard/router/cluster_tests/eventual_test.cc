// Writes from the backlog of a node (EVENTUAL) that reach a sharded cluster.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/shard/router/testing/memory_cluster.h"
#include "coterie/server/state/eventual/eventual_marks.h"
#include "coterie/server/state/format/eventual_write.h"

namespace coterie::shard {
namespace {

// Of node 1 and stream 7, numbered from 1.
std::string delivery(const std::vector<MemoryCluster::Words>& writes,
                     const std::string& error = "") {
  MemoryCluster::Words words{"#" + std::to_string(state::deliver_eventual_number), "1", "7", error};
  for (size_t i = 0; i < writes.size(); ++i) {
    PayloadBuilder write;
    state::begin_eventual_write(write, i + 1, MemoryCluster::start_ms, "default");
    write.append(state::encoded(writes[i]));
    words.emplace_back(write.view());
  }
  return state::encoded(words);
}

const state::StateData& control_of(const MemoryCluster& cluster) {
  return cluster.state(state::control_group).data();
}

TEST(ShardedBacklog, IsAppliedOnceAndInOrder) {
  MemoryCluster cluster(1, 2);
  ASSERT_NE(cluster.owner_of("a"), cluster.owner_of("b"));
  const std::string request =
      delivery({{"incr", "a"},
                {"copy", "a", "b"},
                {"lpush", "b", "x"},
                {"eval", "redis.call('incrby', 'c', redis.call('incr', 'b'))", "0"}});
  for (int i = 0; i < 2; ++i) EXPECT_EQ(cluster.await(cluster.submit_encoded(request)), "+OK\r\n");
  EXPECT_EQ(cluster.run({"mget", "a", "b", "c"}), "*3\r\n$1\r\n1\r\n$1\r\n2\r\n$1\r\n2\r\n");
  EXPECT_EQ(state::eventual_applied(control_of(cluster), NodeId(1), 7), 4u);
  ASSERT_EQ(state::eventual_failed(control_of(cluster), NodeId(1)), 1u);
  const state::EventualFailure& failure = *control_of(cluster).eventual->failures[0];
  EXPECT_EQ(failure.number, 3u);
  EXPECT_EQ(failure.key, "b");
  EXPECT_THAT(failure.error, ::testing::StartsWith("WRONGTYPE"));
}

// A node that has restarted, or has rescued the files, can meet an earlier transaction.
TEST(ShardedBacklog, IsAppliedOnceIfTwoNodesDeliverIt) {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    const bool fails = seed % 2 == 0;  // then no lock on a key keeps the two apart
    const std::string request = delivery({{"incr", "b"}}, fails ? "ERR too large" : "");
    MemoryCluster cluster(seed, 2);
    const node::Ticket first = cluster.submit_encoded(request, 1, 1);
    const node::Ticket second = cluster.submit_encoded(request, 1, 2);
    cluster.await(first);
    cluster.await(second);
    ASSERT_EQ(cluster.run({"incr", "b"}), fails ? ":1\r\n" : ":2\r\n") << seed;
    ASSERT_EQ(state::eventual_failed(control_of(cluster), NodeId(1)), fails ? 1u : 0u) << seed;
  }
}

TEST(ShardedBacklog, RecordsAWriteThatItsNodeHasGivenUp) {
  MemoryCluster cluster(1, 2);
  EXPECT_EQ(cluster.await(cluster.submit_encoded(delivery({{"incr", "a"}}, "ERR too large"))),
            "+OK\r\n");
  ASSERT_EQ(state::eventual_failed(control_of(cluster), NodeId(1)), 1u);
  EXPECT_EQ(control_of(cluster).eventual->failures[0]->error, "ERR too large");
  EXPECT_EQ(cluster.run({"exists", "a"}), ":0\r\n");
}

TEST(ShardedBacklog, StaysWithANodeThatHasNotHeardOfTheShards) {
  MemoryCluster cluster(1, 2);
  PayloadBuilder write;
  state::begin_eventual_write(write, 1, MemoryCluster::start_ms, "default");
  write.append(state::encoded({"set", "a", "1"}));
  const std::string_view args[] = {"1", "7", write.view()};
  std::string answer;
  cluster.node().write(state::control_group,
                       *state::command_by_number(state::apply_eventual_number), args,
                       [&](const Reply& reply) { answer = reply.text(); }, {});
  cluster.settle();
  EXPECT_THAT(answer, ::testing::StartsWith("-TRYAGAIN"));
  EXPECT_EQ(state::eventual_applied(control_of(cluster), NodeId(1), 7), 0u);
}

}  // namespace
}  // namespace coterie::shard
