// Entries and reads that take long, in a simulated cluster: who is busy is waited for, who is stuck
// is replaced.
#include "coterie/server/node/replica/long_work.h"

#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"

namespace coterie::node::testing {
namespace {

using Work = sim::SimNode::Work;

class BusyNodes : public ::testing::Test {
 protected:
  // Starts all nodes again, with the options as they are now.
  void start() {
    for (uint64_t id = 1; id <= 3; ++id) {
      cluster.simulation.crash(NodeId(id));
      cluster.options.replica.after_apply = [this, id](const Entry& entry) {
        if (entry.bytes.view().find("long") == std::string::npos) return;
        began[id] = cluster.simulation.now();
        cluster.simulation.node(NodeId(id)).work(takes[id]);
      };
      cluster.simulation.start(NodeId(id));
    }
    ASSERT_TRUE(cluster.becomes_whole());
    for (uint64_t id = 1; id <= 3; ++id) ASSERT_TRUE(cluster.set(id, "key", "value"));
    cluster.simulation.run_for(seconds(1));
    leader = cluster.leader();
    follower = leader % 3 + 1;
    other = follower % 3 + 1;
    term = cluster.replica(leader)->raft().term();
  }
  void work(uint64_t id, Duration time, Work kind = Work::computing) {
    cluster.simulation.poke(NodeId(id), [this, id, time, kind] {
      cluster.simulation.node(NodeId(id)).work(time, kind);
    });
  }
  // A write and a read at every node, each second for so long. All must succeed.
  void expect_served_for(int64_t whole_seconds) {
    for (uint64_t id = 1; id <= 3; ++id) cluster.at(id)->replies.clear();
    for (int64_t i = 0; i < whole_seconds; ++i) {
      for (uint64_t id = 1; id <= 3; ++id) {
        cluster.post(id, {"del", "none"});
        cluster.post(id, [this, id](Node&) { return cluster.at(id)->read({"exists", "none"}); });
      }
      cluster.simulation.run_for(seconds(1));
    }
    for (uint64_t id = 1; id <= 3; ++id) {
      EXPECT_GE(std::ssize(cluster.at(id)->replies), whole_seconds * 2) << "node " << id;
      for (const auto& [ticket, reply] : cluster.at(id)->replies)
        ASSERT_EQ(reply, ":0\r\n") << "node " << id;
    }
  }
  void write_long_entry() { cluster.post(leader, {"del", "long"}); }
  bool elected() {
    return cluster.replica(follower)->raft().term() > term &&
           cluster.replica(follower)->raft().leader();
  }
  void expect_same_leader() {
    EXPECT_EQ(cluster.leader(), leader);
    for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(cluster.replica(id)->raft().term(), term);
  }

  std::map<uint64_t, Duration> takes;
  std::map<uint64_t, Instant> began;
  NodeCluster cluster{3};
  uint64_t leader = 0, follower = 0, other = 0;
  Term term;
};

TEST_F(BusyNodes, KeepTheirLeaderAndGiveNoErrors) {
  start();
  takes = {{leader, seconds(12)}, {follower, seconds(25)}, {other, seconds(30)}};
  write_long_entry();
  expect_served_for(45);
  expect_same_leader();
}

TEST_F(BusyNodes, ApplyALongEntryAtTheSameTime) {
  start();
  takes = {{leader, seconds(5)}, {follower, seconds(5)}, {other, seconds(5)}};
  write_long_entry();
  ASSERT_TRUE(cluster.run_until([&] { return began.size() == 3; }));
  EXPECT_LT(std::min(began[follower], began[other]) - began[leader], milliseconds(100));
}

TEST_F(BusyNodes, ALeaderThatIsBusyAloneIsWaitedFor) {
  start();
  work(leader, seconds(20));
  cluster.simulation.run_for(seconds(15));
  const NodeStatus status = cluster.control(follower).status();
  EXPECT_TRUE(status.ready);
  EXPECT_FALSE(status.members[leader - 1].silent);
  work(leader, seconds(12));
  expect_served_for(25);
  expect_same_leader();
}

TEST_F(BusyNodes, AFollowerThatIsBusyAloneKeepsItsSession) {
  start();
  const SessionId session = cluster.replica(follower)->session().id();
  work(follower, seconds(60));
  expect_served_for(65);
  EXPECT_EQ(cluster.replica(follower)->session().id(), session);
  expect_same_leader();
}

TEST_F(BusyNodes, ALeaderThatWaitsForAllItsFollowersKeepsItsSession) {
  start();
  const SessionId session = cluster.replica(leader)->session().id();
  for (const uint64_t id : {follower, other}) work(id, seconds(60));
  expect_served_for(65);
  EXPECT_EQ(cluster.replica(leader)->session().id(), session);
}

TEST_F(BusyNodes, ABlockedLeaderIsReplacedAtOnce) {
  start();
  work(leader, seconds(60), Work::blocked);
  EXPECT_TRUE(cluster.run_until([&] { return elected(); }, seconds(1)));
}

TEST_F(BusyNodes, ALeaderThatIsStoppedAmidItsWorkIsReplacedAtOnce) {
  start();
  work(leader, seconds(60));
  ASSERT_FALSE(cluster.run_until([&] { return elected(); }, seconds(5)));
  cluster.simulation.pause(NodeId(leader));
  EXPECT_TRUE(cluster.run_until([&] { return elected(); }, seconds(1)));
}

TEST_F(BusyNodes, ALeaderInAnEndlessLoopIsReplacedAfterTheLimit) {
  cluster.options.replica.busy_limit = seconds(10);
  start();
  work(leader, seconds(60));
  ASSERT_FALSE(cluster.run_until([&] { return elected(); }, seconds(10)));
  EXPECT_TRUE(cluster.run_until([&] { return elected(); }, seconds(1)));
}

TEST_F(BusyNodes, ALongElectionTimeoutServesLongDistances) {
  set_election_timeout(cluster.options.replica.raft, seconds(3));
  sim::LinkOptions far;
  far.delay = sim::Delay::uniform(milliseconds(300), milliseconds(400));
  cluster.simulation.set_links(far);
  start();
  const auto read = cluster.send(follower, {"exists", "none"});
  cluster.simulation.run_for(seconds(20));
  EXPECT_EQ(read(), ":0\r\n");
  expect_same_leader();
}

TEST(ElectionTimeout, TheUsualOneChangesNothing) {
  raft::Options options;
  set_election_timeout(options, usual_election_timeout);
  EXPECT_EQ(options.heartbeat_interval, raft::Options().heartbeat_interval);
  EXPECT_EQ(options.election_timeout_max, raft::Options().election_timeout_max);
  EXPECT_EQ(in_proportion(seconds(1), milliseconds(100)), seconds(1));
  EXPECT_EQ(in_proportion(seconds(1), milliseconds(900)), seconds(3));
}

}  // namespace
}  // namespace coterie::node::testing
