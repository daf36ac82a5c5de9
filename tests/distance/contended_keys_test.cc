// The clients of one node that write across groups, and share a key.
#include <map>

#include <gtest/gtest.h>

#include "coterie/server/shard/rehearsal/reply_parts.h"
#include "coterie/server/shard/router/testing/memory_cluster.h"

namespace coterie::shard {
namespace {

using Words = MemoryCluster::Words;
constexpr uint64_t clients = 20;

// The tags a, b and c are in different groups.
struct Contenders : MemoryCluster {
  Contenders() : MemoryCluster(1, 4) {
    run({"mset", "a", "", "b", "", "c", "", "d", ""});
    expect_clean();
  }
  node::Ticket count(uint64_t client, const std::string& tag = "{b}") {
    return submit_encoded(
        encoded_transaction({{"incr", "{a}hits"},
                             {"incrby", tag + std::to_string(client), std::to_string(client)}}),
        client);
  }
  uint64_t transactions() { return node().lanes->counters().transactions; }
};

const Words pop{"blpop", "{a}urgent", "{b}usual", "3"};

TEST(ContendedKeys, ClientsShareATransactionAndGetTheirOwnReplies) {
  Contenders cluster;
  const uint64_t before = cluster.transactions();
  std::map<uint64_t, node::Ticket> tickets;
  for (uint64_t client = 1; client <= clients; ++client) tickets[client] = cluster.count(client);
  for (const auto& [client, ticket] : tickets)
    EXPECT_EQ(cluster.await(ticket), fmt::format("*2\r\n:{0}\r\n:{0}\r\n", client));
  EXPECT_EQ(cluster.transactions() - before, 2u);
  cluster.expect_clean();
}

TEST(ContendedKeys, NobodyFailsBecauseOfAnother) {
  Contenders cluster;
  cluster.full = cluster.owner_of("c");
  cluster.count(1);
  const node::Ticket refused = cluster.count(2, "{c}"), innocent = cluster.count(3);
  EXPECT_TRUE(cluster.await(refused).starts_with("-DISKFULL")) << cluster.reply(refused);
  EXPECT_EQ(cluster.await(innocent), "*2\r\n:2\r\n:3\r\n");
}

TEST(ContendedKeys, ARollbackUndoesOnlyItsOwnTransaction) {
  Contenders cluster;
  cluster.count(1);
  cluster.count(2);
  cluster.submit_encoded(
      encoded_transaction({{"onerror", "rollback"}, {"incr", "{a}hits"}, {"incr", "b"}}), 3);
  EXPECT_EQ(cluster.await(cluster.count(4)), "*2\r\n:3\r\n:4\r\n");
  cluster.expect_clean();
}

TEST(ContendedKeys, ABatchInDoubtIsNotRepeated) {
  for (uint64_t entry = 1; entry <= 10; ++entry) {
    Contenders cluster;
    cluster.run({"rpush", "{b}usual", "1", "2", "3", "4", "5", "6"});
    cluster.unanswered_entry = cluster.entries() + entry;
    for (uint64_t client = 1; client <= 3; ++client) cluster.submit(pop, client);
    cluster.expect_clean();
    EXPECT_EQ(cluster.run({"llen", "{b}usual"}), ":3\r\n") << entry;
  }
}

TEST(ContendedKeys, APipelineSendsItsCounterWithoutALock) {
  Contenders cluster;
  const uint64_t before = cluster.transactions();
  for (uint64_t client = 1; client <= clients; ++client) {
    cluster.submit({"set", "{b}" + std::to_string(client), "1"}, client);
    cluster.submit({"incr", "{a}hits"}, client);
  }
  cluster.expect_clean();
  EXPECT_EQ(cluster.run({"get", "{a}hits"}), "$2\r\n20\r\n");
  EXPECT_EQ(cluster.transactions() - before, 1u);
}

TEST(ContendedQueues, IdleWorkersLockNothingAndTimeOutOnTime) {
  Contenders cluster;
  const uint64_t before = cluster.transactions();
  const node::Ticket ticket = cluster.submit(pop);
  cluster.step();
  cluster.pass(milliseconds(500));  // its first look takes so long
  cluster.pass(milliseconds(2'499));
  EXPECT_EQ(cluster.reply(ticket), "");
  cluster.pass(milliseconds(1));
  EXPECT_EQ(cluster.reply(ticket), null_array().text());
  EXPECT_EQ(cluster.transactions(), before);
}

TEST(ContendedQueues, WorkersShareATransactionAndNoneTakesAJobAfterItHasLeft) {
  Contenders cluster;
  cluster.run({"rpush", "{b}usual", "1", "2", "3", "4"});
  const uint64_t before = cluster.transactions();
  std::vector<node::Ticket> tickets;
  for (uint64_t client = 1; client <= 4; ++client) tickets.push_back(cluster.submit(pop, client));
  while (cluster.reply(tickets[0]).empty()) ASSERT_TRUE(cluster.step());
  cluster.node().lanes->cancel(tickets[1]);  // the other three have just asked for their locks
  EXPECT_TRUE(cluster.await(tickets[2]).ends_with("\n2\r\n"));
  EXPECT_TRUE(cluster.await(tickets[3]).ends_with("\n3\r\n"));
  EXPECT_EQ(cluster.run({"llen", "{b}usual"}), ":1\r\n");
  EXPECT_LE(cluster.transactions() - before, 3u);
  cluster.expect_clean();
}

}  // namespace
}  // namespace coterie::shard
