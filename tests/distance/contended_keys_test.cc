// The clients of one node that write across groups, and share a key.
#include <map>
#include <set>
#include <utility>

#include <gtest/gtest.h>

#include "coterie/server/shard/router/testing/memory_cluster.h"
#include "coterie/server/shard/speculation/reply_parts.h"

namespace coterie::shard {
namespace {

using Words = MemoryCluster::Words;
constexpr uint64_t clients = 20;

// The tags a, b and c are in different groups.
struct Contenders : MemoryCluster {
  explicit Contenders(node::ClientSink* sink = nullptr) : MemoryCluster(1, 4, 2, sink) {
    run({"mset", "a", "", "b", "", "c", "", "d", ""});
    expect_clean();
  }
  node::Ticket count(uint64_t client, const std::string& tag = "{b}") {
    return submit_encoded(
        encoded_transaction({{"incr", "{a}hits"},
                             {"incrby", tag + std::to_string(client), std::to_string(client)}}),
        client);
  }
  uint64_t transactions() { return node().queues->counters().transactions; }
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

// Some client of the node tracks keys, and it has sent the request with this ticket.
struct OneTrackingClient final : node::ClientSink {
  void on_reply(node::Ticket, Reply) override {}
  void on_published(const Payload&, const Payload&) override {}
  state::Activity* key_activity() override { return &activity; }
  bool tracks_keys(node::Ticket asked) override { return asked == ticket; }

  state::Activity activity;
  node::Ticket ticket = 0;
};

TEST(ContendedKeys, OnlyTheClientThatTracksKeysStaysAlone) {
  OneTrackingClient sink;
  sink.activity.lists_accesses = true;
  Contenders cluster(&sink);
  const uint64_t before = cluster.transactions();
  for (uint64_t client = 1; client <= clients; ++client) sink.ticket = cluster.count(client);
  cluster.expect_clean();
  EXPECT_EQ(cluster.transactions() - before, 3u);
  EXPECT_EQ(cluster.run({"get", "{a}hits"}), "$2\r\n20\r\n");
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
  cluster.step();
  cluster.node().queues->cancel(tickets[1]);  // all four have just asked for their locks
  std::set<char> jobs;
  for (const size_t worker : {0u, 2u, 3u}) jobs.insert(cluster.await(tickets[worker]).rbegin()[2]);
  EXPECT_EQ(jobs, (std::set{'1', '2', '3'}));
  EXPECT_EQ(cluster.run({"llen", "{b}usual"}), ":1\r\n");
  EXPECT_LE(cluster.transactions() - before, 3u);
  cluster.expect_clean();
}

// Holds the lock of {b}usual, as a transaction of node 2 would.
std::unique_ptr<Attempt> hold_usual(MemoryCluster& cluster, Waiting waiting) {
  const GroupId group = cluster.owner_of("b");
  auto attempt =
      std::make_unique<Attempt>(cluster.node(2).queues->coordinator(), group, seconds(9));
  std::map<GroupId, state::Lock> locks;
  locks[group].keys = {"{b}usual"};
  attempt->lock(locks, waiting, [](const Attempt::LockResult&) {});
  cluster.settle();
  return attempt;
}

const Words script_on_both{"eval", "redis.call('incr', KEYS[1]) return redis.call('incr', KEYS[2])",
                           "2", "{a}hits", "{b}usual"};

uint64_t locks_in(MemoryCluster& cluster, std::string_view key) {
  return cluster.state(cluster.owner_of(key)).data().shard->locks.all().size();
}

TEST(RankedLocks, WaitInAllGroupsAtOnce) {
  Contenders cluster;
  auto holder = hold_usual(cluster, Waiting::by_timestamp);
  const node::Ticket ticket = cluster.submit(script_on_both);
  cluster.settle();
  EXPECT_EQ(locks_in(cluster, "a"), 1u);
  EXPECT_EQ(locks_in(cluster, "b"), 2u);
  const uint64_t restarts = cluster.node().queues->counters().restarts;
  holder.reset();
  cluster.settle();
  EXPECT_EQ(cluster.reply(ticket), ":1\r\n");
  EXPECT_EQ(cluster.node().queues->counters().restarts, restarts);
}

TEST(RankedLocks, NeverWaitForATransactionWithoutARank) {
  Contenders cluster;
  auto holder = hold_usual(cluster, Waiting::in_order);
  const uint64_t restarts = cluster.node().queues->counters().restarts;
  const node::Ticket ticket = cluster.submit(script_on_both);
  cluster.settle();
  EXPECT_EQ(cluster.node().queues->counters().restarts - restarts, 32u);
  EXPECT_EQ(locks_in(cluster, "b"), 2u) << "in the end it takes a place in the queue";
  holder.reset();
  EXPECT_EQ(cluster.await(ticket), ":1\r\n");
}

// No time passes, so no timeout can end a deadlock.
TEST(RankedLocks, NodesThatRaceForTwoKeysDoNotDeadlock) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    MemoryCluster cluster(seed, 4);
    cluster.run(script_on_both);
    cluster.expect_clean();
    const node::Ticket tickets[] = {cluster.submit(script_on_both, 1, 1),
                                    cluster.submit(script_on_both, 2, 2)};
    cluster.settle();
    EXPECT_EQ((std::set{cluster.reply(tickets[0]), cluster.reply(tickets[1])}),
              (std::set<std::string>{":2\r\n", ":3\r\n"}))
        << seed;
  }
}

}  // namespace
}  // namespace coterie::shard
