// Workers that pop from queues in several groups, of which one has a backlog.
#include <set>

#include <gtest/gtest.h>

#include "coterie/server/shard/rehearsal/reply_parts.h"
#include "coterie/server/shard/router/testing/memory_cluster.h"

namespace coterie::shard {
namespace {

// The tags a, b and c are in different groups. The workers are at node 2, which has learned of the backlog.
struct Backlogged : MemoryCluster {
  explicit Backlogged(const std::string& queue = "{b}usual", uint64_t seed = 1)
      : MemoryCluster(seed, 4) {
    run({"mset", "a", "", "b", "", "c", "", "d", ""});
    Words push{"rpush", queue};
    for (int job = 0; job < 100; ++job) push.push_back(std::to_string(job));
    run(push);
    await(pop());
    expect_clean();
  }
  node::Ticket pop(uint64_t worker = 1) {
    return submit({"blpop", "{a}urgent", "{b}usual", "{c}low", "{b}last", "3"}, worker, 2);
  }
  const state::StateData& owner(std::string_view key) { return state(owner_of(key)).data(); }
  void step_until_locked() {
    while (!owner("a").shard->locks.holds_any() || !owner("b").shard->locks.holds_any())
      ASSERT_TRUE(step());
  }
  std::unique_ptr<Attempt> lock_the_backlog() {
    auto attempt =
        std::make_unique<Attempt>(node().lanes->coordinator(), owner_of("b"), seconds(1));
    std::map<GroupId, state::Lock> locks;
    locks[owner_of("b")].keys = {"{b}usual"};
    attempt->lock(locks, Waiting::never, [](const Attempt::LockResult&) {});
    settle();
    return attempt;
  }
  uint64_t transactions() { return node(2).lanes->counters().transactions; }
};

bool is_from(const std::string& reply, std::string_view queue) {
  return reply.find(queue) != std::string::npos;
}

TEST(BacklogPops, WorkersShareTheLocksOnEmptyQueuesAndTakeAnEntryEach) {
  Backlogged cluster;
  const uint64_t entries = cluster.entries(), transactions = cluster.transactions();
  std::vector<node::Ticket> tickets;
  for (uint64_t worker = 1; worker <= 20; ++worker) tickets.push_back(cluster.pop(worker));
  std::set<std::string> jobs;
  for (const node::Ticket ticket : tickets) jobs.insert(cluster.await(ticket));
  cluster.expect_clean();
  EXPECT_EQ(jobs.size(), 20U);
  EXPECT_EQ(cluster.entries() - entries, 20U + 4U);  // two locks, and their two ends
  EXPECT_EQ(cluster.transactions(), transactions);
  EXPECT_EQ(cluster.run({"llen", "{b}usual"}), ":79\r\n");
}

TEST(BacklogPops, TheFirstQueueNeedsNoLock) {
  Backlogged cluster("{a}urgent");
  const uint64_t entries = cluster.entries();
  EXPECT_TRUE(cluster.await(cluster.pop()).ends_with("urgent\r\n$1\r\n1\r\n"));
  EXPECT_EQ(cluster.entries() - entries, 1U);
}

TEST(BacklogPops, AnUrgentJobGoesFirst) {
  Backlogged cluster;
  cluster.run({"rpush", "{a}urgent", "now"});
  const uint64_t transactions = cluster.transactions();
  EXPECT_TRUE(is_from(cluster.await(cluster.pop()), "urgent"));
  EXPECT_TRUE(is_from(cluster.await(cluster.pop()), "usual"));
  EXPECT_EQ(cluster.transactions(), transactions);
  cluster.expect_clean();
}

TEST(BacklogPops, WhenTheBacklogIsGoneNoQueueIsPassedOver) {
  Backlogged cluster;
  cluster.run({"del", "{b}usual"});
  cluster.run({"rpush", "{c}low", "1"});
  cluster.run({"rpush", "{b}last", "1"});
  EXPECT_TRUE(is_from(cluster.await(cluster.pop()), "low"));
  EXPECT_TRUE(is_from(cluster.await(cluster.pop()), "last"));
  EXPECT_EQ(cluster.await(cluster.pop()), null_array().text());
  cluster.expect_clean();
}

TEST(BacklogPops, OneThatArrivesAfterItsLocksHaveEndedIsTriedAgain) {
  Backlogged cluster;
  const node::Ticket ticket = cluster.pop();
  cluster.step_until_locked();
  cluster.paused = NodeId(2);
  EXPECT_EQ(cluster.run({"rpush", "{a}urgent", "now"}), ":1\r\n");
  cluster.paused = {};
  EXPECT_TRUE(is_from(cluster.await(ticket), "urgent"));
  cluster.expect_clean();
}

TEST(BacklogPops, LocksStayWhileTheHomeMayStillPop) {
  Backlogged cluster;
  std::unique_ptr<Attempt> writer = cluster.lock_the_backlog();
  const node::Ticket ticket = cluster.pop();
  while (cluster.owner("b").waiters.empty()) ASSERT_TRUE(cluster.step());
  cluster.full = cluster.owner_of("b");  // so it refuses the commit
  cluster.settle();
  cluster.full = {};
  const node::Ticket push = cluster.submit({"rpush", "{a}urgent", "now"});
  cluster.settle();
  EXPECT_EQ(cluster.reply(push), "");
  writer.reset();
  EXPECT_TRUE(is_from(cluster.await(ticket), "usual"));
  EXPECT_EQ(cluster.await(push), ":1\r\n");
  cluster.expect_clean();
}

TEST(BacklogPops, AQueueThatHasExpiredByTheTimeOfTheLocksIsNotPopped) {
  Backlogged cluster;
  cluster.run({"pexpire", "{b}usual", "1000"});
  cluster.log(cluster.owner_of("a")).now_ms += 2'000;
  EXPECT_EQ(cluster.await(cluster.pop()), null_array().text());
}

TEST(BacklogPops, OneThatWaitsForALockEndsWithItsClientOrAtTheRequestTimeout) {
  Backlogged cluster;
  std::unique_ptr<Attempt> writer = cluster.lock_the_backlog();
  const node::Ticket gone = cluster.pop(1), patient = cluster.pop(2);
  cluster.settle();
  cluster.node(2).lanes->cancel(gone);
  EXPECT_TRUE(cluster.await(patient).starts_with("-CLUSTERDOWN")) << cluster.reply(patient);
  EXPECT_FALSE(cluster.owner("a").shard->locks.holds_any());
  writer.reset();
  cluster.expect_clean();
  EXPECT_EQ(cluster.run({"llen", "{b}usual"}), ":99\r\n");
}

TEST(BacklogPops, OneInDoubtIsNotRepeated) {
  for (uint64_t entry = 1; entry <= 6; ++entry) {
    Backlogged cluster("{b}usual", entry);
    cluster.unanswered_entry = cluster.entries() + entry;
    for (uint64_t worker = 1; worker <= 3; ++worker) cluster.pop(worker);
    cluster.expect_clean();
    EXPECT_EQ(cluster.run({"llen", "{b}usual"}), ":96\r\n") << entry;
  }
}

}  // namespace
}  // namespace coterie::shard
