// Deadlines when machines are suspended and clocks are set: see "What time means" in
// docs/reference/differences-from-redis.md.
#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"

namespace coterie::node::testing {
namespace {

constexpr Duration hour = seconds(3'600);

class NodeTime : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(cluster.becomes_whole());
    // So long all are heard.
    cluster.simulation.run_for(seconds(25));
  }
  int64_t right_ms() const { return cluster.right_time().ms; }
  void set_for(const std::string& key, Duration span) {
    const std::string ms = std::to_string(span.ms());
    ASSERT_EQ(cluster.ask(1, {"set", key, "v", "px", ms}), "+OK\r\n");
  }
  void set_until(const std::string& key, int64_t wall_ms) {
    const std::string ms = std::to_string(wall_ms);
    ASSERT_EQ(cluster.ask(1, {"set", key, "v", "pxat", ms}), "+OK\r\n");
  }
  bool there(const std::string& key) { return cluster.ask(1, {"exists", key}) == ":1\r\n"; }
  void step(std::initializer_list<uint64_t> nodes, Duration by) {
    for (const uint64_t id : nodes) cluster.simulation.step_wall_clock(NodeId(id), by);
  }
  void suspend(std::initializer_list<uint64_t> nodes, Duration length) {
    for (const uint64_t id : nodes) {
      cluster.simulation.pause(NodeId(id));
      cluster.simulation.stall_disk(NodeId(id));
    }
    cluster.simulation.run_for(length);
    for (const uint64_t id : nodes) {
      cluster.simulation.resume_disk(NodeId(id));
      cluster.simulation.unpause(NodeId(id));
    }
  }
  // The first integer of a reply, or the first behind `after`.
  static double number_in(const std::string& reply, std::string_view after = "") {
    return std::stod(reply.substr(reply.find(':', reply.find(after)) + 1));
  }
  int64_t log_ms() { return cluster.replica(cluster.leader())->state().now_ms(); }

  NodeCluster cluster{3};
};

TEST_F(NodeTime, MoreKeysThanAnEntryRemovesExpireWhileNobodyWrites) {
  const int64_t at_ms = right_ms() + 120'000;
  for (uint64_t i = 0; i < state::Limits::expired_removed_per_entry_max * 30; ++i)
    set_until(std::to_string(i), at_ms);
  ASSERT_LT(right_ms(), at_ms);
  cluster.simulation.run_for(milliseconds(at_ms - right_ms()) + seconds(2));
  for (uint64_t id = 1; id <= 3; ++id) {
    const state::State& state = cluster.replica(id)->state();
    EXPECT_GT(state.now_ms(), at_ms - 1);
    EXPECT_GT(state.next_deadline_ms(), state.now_ms()) << "keys are left on node " << id;
  }
  EXPECT_EQ(cluster.ask(1, {"blpop", "queue", "0.05"}), "*-1\r\n");
}

TEST_F(NodeTime, DurationsAreCurrentOnAQuietCluster) {
  set_for("lease", seconds(1));
  cluster.ask(1, {"hsetex", "hash", "px", "1000", "fields", "1", "field", "v"});
  cluster.ask(1, {"xadd", "jobs", "1-1", "field", "v"});
  cluster.post(1, {"xgroup", "create", "jobs", "group", "0"});
  cluster.ask(1, {"xreadgroup", "group", "group", "worker", "streams", "jobs", ">"});
  const Index last = cluster.replica(cluster.leader())->raft().last_index();
  cluster.simulation.run_for(milliseconds(800));
  for (uint64_t id = 1; id <= 3; ++id) {
    SCOPED_TRACE(id);
    EXPECT_NEAR(number_in(cluster.read(id, {"pttl", "lease"})), 150, 50);
    EXPECT_EQ(cluster.read(id, {"ttl", "lease"}), ":0\r\n");
    EXPECT_NEAR(number_in(cluster.read(id, {"hpttl", "hash", "fields", "1", "field"})), 150, 50);
    EXPECT_NEAR(number_in(cluster.read(id, {"xinfo", "consumers", "jobs", "group"}), "idle"), 850,
                55);
    EXPECT_TRUE(cluster.read(id, {"xpending", "jobs", "group", "idle", "700", "-", "+", "9"})
                    .starts_with("*1\r\n"));
  }
  EXPECT_EQ(cluster.replica(cluster.leader())->raft().last_index(), last) << "reads write nothing";
}

// It has applied the newest entry only just now, long after the leader stamped it.
TEST_F(NodeTime, ALeaseLooksNoLongerOnAFollowerThatWasBehind) {
  const uint64_t leader = cluster.leader();
  const uint64_t follower = 1 + leader % 3;
  cluster.simulation.pause(NodeId(follower));
  ASSERT_EQ(cluster.ask(leader, {"set", "lease", "v", "px", "5000"}), "+OK\r\n");
  cluster.simulation.run_for(milliseconds(250));
  cluster.simulation.unpause(NodeId(follower));
  const double at_leader = number_in(cluster.read(leader, {"pttl", "lease"}));
  const double at_follower = number_in(cluster.read(follower, {"pttl", "lease"}));
  EXPECT_LE(at_leader, 4'755);
  EXPECT_LE(at_follower, at_leader);
  EXPECT_GT(at_follower, 4'500);
}

TEST_F(NodeTime, OfASuspensionOfAllMachinesCounts) {
  set_for("minute", seconds(60));
  set_for("hours", hour * 2);
  set_until("past", right_ms() + hour.ms() / 2);
  set_until("future", right_ms() + hour.ms() * 2);
  const uint64_t closed = reached("replica: a silent session closed");
  suspend({1, 2, 3}, hour);
  EXPECT_FALSE(there("minute"));
  EXPECT_FALSE(there("past"));
  EXPECT_TRUE(there("hours"));
  EXPECT_TRUE(there("future"));
  EXPECT_NEAR(static_cast<double>(log_ms()), static_cast<double>(right_ms()), 1'000);
  // Nobody was silent for longer than all others.
  cluster.simulation.run_for(seconds(60));
  EXPECT_EQ(reached("replica: a silent session closed"), closed);
}

// The others have gone on. It neither leads them nor serves what it knew.
TEST_F(NodeTime, ALeaderThatWasSuspendedFollows) {
  const uint64_t old = cluster.leader();
  const uint64_t other = 1 + old % 3;
  ASSERT_TRUE(cluster.set(old, "key", "old"));
  cluster.simulation.pause(NodeId(old));
  cluster.simulation.stall_disk(NodeId(old));
  cluster.simulation.run_for(seconds(300));
  ASSERT_TRUE(cluster.set(other, "key", "new"));
  NodeCluster::Answer read{&cluster, old};
  cluster.post(old, [&](Node&) { return read.ticket = cluster.at(old)->read({"get", "key"}); });
  cluster.simulation.resume_disk(NodeId(old));
  cluster.simulation.unpause(NodeId(old));
  ASSERT_TRUE(cluster.run_until([&] { return read.has_come(); }));
  EXPECT_EQ(read(), "$3\r\nnew\r\n");
  EXPECT_NE(cluster.leader(), old);
}

TEST_F(NodeTime, OneWrongClockMovesNothing) {
  set_for("minute", seconds(60));
  set_until("half an hour", right_ms() + hour.ms() / 2);
  for (const Duration by : {hour * 24, hour * -48}) {
    step({cluster.leader()}, by);
    cluster.simulation.run_for(seconds(25));
    EXPECT_TRUE(there("minute"));
    EXPECT_NEAR(static_cast<double>(log_ms()), static_cast<double>(right_ms()), 1'000);
  }
  cluster.simulation.run_for(seconds(15));
  EXPECT_FALSE(there("minute"));
  EXPECT_TRUE(there("half an hour"));
}

TEST_F(NodeTime, AMajoritySetForwardIsFollowedAtOnce) {
  set_until("tomorrow", right_ms() + hour.ms() * 24);
  set_until("next week", right_ms() + hour.ms() * 24 * 7);
  step({1, 2, 3}, hour * 25);
  cluster.simulation.run_for(seconds(3));
  EXPECT_FALSE(there("tomorrow"));
  EXPECT_TRUE(there("next week"));
  EXPECT_NEAR(static_cast<double>(log_ms()), static_cast<double>(right_ms() + hour.ms() * 25),
              1'100);
}

TEST_F(NodeTime, AMajoritySetBackALittleIsWaitedForAtHalfSpeed) {
  ASSERT_TRUE(cluster.set(1, "key", "value"));
  constexpr Duration back = seconds(9);
  step({1, 2, 3}, back * -1);
  for (int second = 0; second < 60; ++second) {
    const int64_t before = log_ms();
    cluster.simulation.run_for(seconds(1));
    ASSERT_TRUE(cluster.set(1, "key", "value"));
    EXPECT_GE(log_ms(), before + 490);
  }
  EXPECT_NEAR(static_cast<double>(log_ms()), static_cast<double>(right_ms() - back.ms()), 1'100);
}

}  // namespace
}  // namespace coterie::node::testing
