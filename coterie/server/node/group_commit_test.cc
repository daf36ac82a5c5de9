// When batches close, as a rule and in a cluster; and who does not wait for a paced follower.
#include "coterie/server/node/replica/group_commit.h"

#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"

namespace coterie::node {
namespace {

constexpr Duration sync_time = milliseconds(1);

class GroupCommitTest : public ::testing::Test {
 protected:
  GroupCommitTest() {
    for (int i = 0; i < 20; ++i) commit(50, sync_time);
  }
  void close(uint64_t requests) { rule.closed(last = last.next(), requests, now); }
  void commit(uint64_t requests, Duration takes, uint64_t waiting = 0) {
    close(requests);
    now = now + takes;
    if (rule.advanced(last, last, waiting, now)) rule.begin_turn(last, now);
  }
  Duration wait(uint64_t requests, uint64_t bytes = 100) const {
    return std::max(rule.closes_at(requests, bytes), now) - now;
  }

  GroupCommit rule;
  Index last;
  Instant now{seconds(1).ns};
};

TEST_F(GroupCommitTest, WaitsForTheClientsThatWereAnsweredButNotForLong) {
  commit(40, sync_time, 10);
  EXPECT_EQ(wait(49), sync_time);
  EXPECT_EQ(wait(50), Duration());
  EXPECT_EQ(wait(1, 256u << 10), Duration());
}

TEST_F(GroupCommitTest, StopsWaitingForAWhileIfManyClientsKeepComingLate) {
  for (int i = 0; i < 7; ++i) commit(25, sync_time, 25);
  EXPECT_EQ(wait(25), sync_time);
  commit(25, sync_time, 25);
  EXPECT_EQ(wait(25), Duration());
  for (int i = 0; i < 256; ++i) commit(25, sync_time, 25);
  EXPECT_EQ(wait(25), sync_time);
}

TEST_F(GroupCommitTest, ASingleClientNeverWaits) {
  commit(1, sync_time);
  EXPECT_EQ(wait(1), Duration());
}

TEST_F(GroupCommitTest, TheNextBatchWaitsForTheCommitUnlessTheNodeIsSlowerThanItsDisk) {
  close(50);
  EXPECT_EQ(wait(100), sync_time * 3);
  rule.begin_turn(last.previous(), now);
  EXPECT_EQ(wait(50), sync_time * 3 / 2);
  EXPECT_EQ(wait(100), Duration());
}

TEST_F(GroupCommitTest, OneSlowSyncIsIgnoredAndManyAreBounded) {
  commit(50, seconds(1));
  EXPECT_EQ(wait(1), sync_time);
  commit(50, seconds(1));
  EXPECT_EQ(wait(1), GroupCommit::sync_time_max);
}

TEST_F(GroupCommitTest, RemembersOnlySoManyBatches) {
  for (size_t i = 0; i < 2 * GroupCommit::batches_max; ++i) close(1);
  commit(1, sync_time);
  EXPECT_EQ(wait(GroupCommit::batches_max - 1), sync_time);
  EXPECT_EQ(wait(GroupCommit::batches_max), Duration());
}

// In virtual time.
TEST(BusyLeader, TellsFollowersAtOnceOnlyWhatTheirClientsWaitFor) {
  NodeCluster cluster(3);
  ASSERT_TRUE(cluster.becomes_whole());
  const uint64_t leader = cluster.leader(), follower = leader % 3 + 1;
  cluster.post(follower, {"blpop", "queue", "0"});
  const auto lag_of = [&](const std::string& command, const std::string& key) {
    cluster.simulation.run_for(milliseconds(130));
    EXPECT_TRUE(cluster.set(leader, "key", "before"));
    EXPECT_NE(cluster.ask(leader, {command, key, "x"}), NodeCluster::no_answer);
    const Instant answered = cluster.simulation.now();
    const Index index = cluster.replica(leader)->state().applied();
    EXPECT_TRUE(
        cluster.run_until([&] { return cluster.replica(follower)->state().applied() >= index; }));
    return cluster.simulation.now() - answered;
  };
  const Duration paced = lag_of("set", "key");
  EXPECT_GT(paced, milliseconds(1));
  EXPECT_LT(paced, default_raft_options().pacing_interval + milliseconds(1));
  EXPECT_LT(lag_of("rpush", "queue"), milliseconds(1));
  EXPECT_LT(lag_of("publish", "channel"), milliseconds(1));
}

}  // namespace
}  // namespace coterie::node
