// Slow links, broken links, and members that are behind.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/raft/lone_machine.h"

namespace coterie::node::testing {
namespace {

using ::testing::HasSubstr;

constexpr uint64_t thin_link = 500'000;  // bytes a second
constexpr uint64_t long_value_bytes = thin_link * 4;

void make_third_a_witness(NodeOptions& options) {
  options.replica.raft.witness = options.node == NodeId(3);
}

// So many writes of 20 kB at node 1. Returns the last reply, or the first error.
std::string fill(NodeCluster& cluster, int writes) {
  std::string reply = cluster.ok;
  for (int i = 0; i < writes && reply == cluster.ok; ++i)
    reply = cluster.run(1, {"set", "filler", std::string(20'000, 'x')});
  return reply;
}

void add_read_replica(NodeCluster& cluster) {
  cluster.add(4);
  cluster.send(1, [](Node& one) {
    return one.change_members({MemberChange::Kind::add, NodeId(4), "host4:1", true});
  });
}

void expect_calm_large_write(NodeCluster& cluster, uint64_t through, uint64_t copies) {
  const int64_t elections = cluster.elections();
  cluster.sent_bytes = 0;
  const auto large = cluster.send(through, {"set", "large", std::string(long_value_bytes, 'x')});
  cluster.simulation.run_for(seconds(1));
  const auto small = cluster.send(3, {"set", "small", "1"}),
             read = cluster.send(2, {"get", "none"});
  EXPECT_EQ(cluster.await(large), cluster.ok);
  EXPECT_EQ(cluster.await(small), cluster.ok);
  EXPECT_EQ(cluster.await(read), "_\r\n");
  cluster.simulation.run_for(seconds(1));
  EXPECT_EQ(cluster.elections(), elections);
  EXPECT_LT(cluster.sent_bytes, (copies + 1) * long_value_bytes);
}

TEST(SlowLinks, ALargeValueCausesNoElectionAndTravelsOnce) {
  NodeCluster cluster(linked_nodes());
  cluster.narrow(thin_link);
  expect_calm_large_write(cluster, 1, 2);
  expect_calm_large_write(cluster, 2, 3);
}

TEST(SlowLinks, OneGroupsValueCausesNoElectionInAnother) {
  NodeCluster cluster(linked_nodes());
  cluster.shard(3);
  cluster.narrow(thin_link);
  for (uint64_t id = 1; id <= 3; ++id) expect_calm_large_write(cluster, id, 3);
}

TEST(SlowLinks, AWitnessPassesItsLogOnInOneTerm) {
  NodeCluster cluster(linked_nodes(make_third_a_witness));
  cluster.simulation.crash(NodeId(2));
  ASSERT_EQ(fill(cluster, 100), cluster.ok);
  cluster.simulation.crash(NodeId(1));
  cluster.narrow(thin_link);
  const int64_t elections = cluster.elections();
  cluster.simulation.start(NodeId(2));
  EXPECT_EQ(cluster.run(2, {"strlen", "filler"}), ":20000\r\n");
  EXPECT_EQ(cluster.elections(), elections + 2);
}

TEST(SlowLinks, ANodeIsReadyOnlyWhenItHasCaughtUp) {
  for (const uint64_t id : {2, 3}) {
    NodeCluster cluster(linked_nodes(make_third_a_witness));
    cluster.simulation.crash(NodeId(id));
    ASSERT_EQ(fill(cluster, 600), cluster.ok);
    const Index missed = cluster.machine(1).commit();
    cluster.narrow(thin_link * 4, id);
    cluster.simulation.start(NodeId(id));
    ASSERT_TRUE(cluster.run_until([&] { return cluster.node(id).not_ready_reason().empty(); }));
    EXPECT_GE(cluster.node(id).status().applied, missed);
  }
}

// One second of signs, in which the link delivers what node 2 has sent in `delivered`.
void hear_slow_link(raft::LoneMachine& machine, WallTime& up_to, Duration delivered) {
  for (int i = 0; i < 20; ++i) {
    machine.pass(milliseconds(50));
    up_to.ms += delivered.ms() / 20;
    machine.turn(raft::SlowLink{NodeId(2), raft::replica_of(2), up_to, seconds(1)});
    EXPECT_TRUE(machine.out.reads.empty());
    for (const auto& [to, reply] : machine.sent<raft::HeartbeatReply>()) EXPECT_EQ(reply.round, 0U);
    machine.turn(raft::Tick{});
  }
}

TEST(SlowLinks, TrafficOfOtherGroupsHidesNoSilenceAndConfirmsNoRead) {
  raft::LoneMachine follower, leader;
  follower.hear(2, 0, raft::Heartbeat{Index(), 7});
  leader.lead();
  leader.sync();
  leader.accept(2, 1);
  leader.turn(raft::ReadIndex{1});
  for (raft::LoneMachine* machine : {&follower, &leader}) {
    WallTime up_to{1'000};
    for (int i = 0; i < 5; ++i) hear_slow_link(*machine, up_to, {});
    EXPECT_TRUE(machine->raft().leader());
    for (int i = 0; i < 3; ++i) hear_slow_link(*machine, up_to, seconds(1));
    EXPECT_FALSE(machine->raft().leader());
  }
}

TEST(SlowLinks, GroupsKeepTheQueueOfTheirLinkShort) {
  raft::LoneMachine leader;
  leader.lead();
  leader.sync();
  leader.accept(2, 1);
  const auto under_way_behind = [&](uint64_t queued_bytes) {
    leader.raft().set_link(NodeId(2), queued_bytes, {});
    leader.propose();
    return leader->progress().at(NodeId(2)).in_flight.size();
  };
  EXPECT_EQ(under_way_behind(20u << 20), 0U);
  EXPECT_EQ(under_way_behind(4u << 20), 1U);
  EXPECT_EQ(under_way_behind(4u << 20), 1U);
  EXPECT_EQ(under_way_behind(0), 2U);
}

// Links break in one direction or both, and heal, while each node counts and the next one reads.
TEST(BrokenLinks, EveryNodeServesEveryKeyExactlyOnce) {
  for (const uint32_t groups : {0, 3}) {
    NodeCluster cluster(linked_nodes());
    if (groups > 0) cluster.shard(groups);
    std::map<std::string, int> counts;
    for (uint64_t round = 0; round < 6; ++round) {
      const uint64_t from = round % 3 + 1, to = from % 3 + 1;
      cluster.simulation.heal();
      round < 3 ? cluster.cut(from, to) : cluster.simulation.block(NodeId(from), NodeId(to));
      for (uint64_t i = 0; i < 12; ++i) {
        const std::string key(1, static_cast<char>('a' + i % 4));
        const std::string count = std::to_string(++counts[key]) + "\r\n";
        ASSERT_EQ(cluster.run(i % 3 + 1, {"incr", key}), ":" + count) << round;
        ASSERT_THAT(cluster.run((i + 1) % 3 + 1, {"get", key}), ::testing::EndsWith("\n" + count));
        cluster.simulation.run_for(milliseconds(300));
      }
      for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(cluster.node(id).not_ready_reason(), "");
      EXPECT_FALSE(cluster.node(from).status().members[to - 1].connected);
    }
    cluster.simulation.heal();
    cluster.simulation.run_for(seconds(2));
    EXPECT_EQ(cluster.lines_with("the detour to"), cluster.lines_with("go through node"));
  }
}

// Either end of the detour crashes, or the node in between, while a write is under way.
TEST(BrokenLinks, CrashesOnADetourLoseNoWriteAndRepeatNone) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    NodeCluster cluster(linked_nodes(
        [](NodeOptions& options) { options.replica.request_timeout = seconds(30); }, seed));
    if (seed % 2 == 0) cluster.shard(2);
    cluster.narrow(thin_link);
    cluster.cut(1, 2);
    Random random(seed);
    for (int count = 1; count <= 8; ++count) {
      const uint64_t writer = random.below(3) + 1;
      const NodeId victim((writer + random.below(2)) % 3 + 1);
      const auto answer = cluster.send(writer, {"incr", "a"});
      cluster.simulation.run_for(milliseconds(random.between(0, 150)));
      cluster.restart(victim.value);
      ASSERT_EQ(cluster.await(answer), ":" + std::to_string(count) + "\r\n") << seed;
      ASSERT_EQ(cluster.run(victim.value, {"get", "a"}), "$1\r\n" + std::to_string(count) + "\r\n")
          << seed;
    }
  }
}

TEST(BrokenLinks, ALargeValueTakesASlowDetourToARestartedNode) {
  NodeCluster cluster(
      linked_nodes([](NodeOptions& options) { options.replica.request_timeout = seconds(30); }));
  cluster.cut(1, 2);
  cluster.restart(2);
  ASSERT_EQ(cluster.run(2, {"set", "a", "1"}), cluster.ok);
  cluster.narrow(thin_link);
  expect_calm_large_write(cluster, 1, 3);
}

bool is_ready(NodeCluster& cluster, uint64_t id) {
  return cluster.node(id).not_ready_reason().empty();
}

TEST(Readiness, EndsWhenNoLeaderHearsTheNode) {
  NodeCluster cluster(linked_nodes());
  cluster.shard(2);
  for (const uint64_t to : {1, 2}) cluster.simulation.block(NodeId(3), NodeId(to));
  EXPECT_THAT(cluster.run(3, {"get", "a"}), HasSubstr("-CLUSTERDOWN"));
  cluster.simulation.run_for(seconds(2));
  EXPECT_THAT(cluster.node(3).not_ready_reason(), HasSubstr("cannot reach the leader of group"));
  EXPECT_TRUE(is_ready(cluster, 1) && is_ready(cluster, 2));
  cluster.simulation.heal();
  EXPECT_TRUE(cluster.run_until([&] { return is_ready(cluster, 3); }));
  EXPECT_EQ(cluster.run(3, {"get", "a"}), "_\r\n");
}

// The links form the chain 4, 1, 2, 3, and node 3 alone has a group.
TEST(Readiness, EndsWhereNoDetourLeadsAndARestartDoesNotRestoreIt) {
  NodeCluster cluster(linked_nodes());
  cluster.shard(3, 1);
  add_read_replica(cluster);
  ASSERT_TRUE(cluster.run_until([&] { return is_ready(cluster, 4); }));
  cluster.simulation.run_for(seconds(2));
  cluster.cut(4, 2);
  cluster.cut(4, 3);
  cluster.cut(1, 3);
  cluster.simulation.run_for(seconds(12));
  EXPECT_THAT(cluster.node(4).not_ready_reason(), HasSubstr("cannot reach the leader of group 4"));
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_TRUE(is_ready(cluster, id)) << id;
  cluster.restart(4);
  cluster.simulation.run_for(milliseconds(100));
  EXPECT_FALSE(cluster.simulation.run_until([&] { return is_ready(cluster, 4); }, seconds(8)));
  cluster.simulation.heal();
  ASSERT_TRUE(cluster.run_until([&] { return is_ready(cluster, 4); }));
  EXPECT_EQ(cluster.run(4, {"dbsize"}), ":0\r\n");
}

TEST(Readiness, LastsWhileAGroupIsDownForEverybodyAndReturnsAfterARestart) {
  NodeCluster cluster(linked_nodes());
  cluster.shard(3, 1);
  cluster.simulation.crash(NodeId(3));
  ASSERT_FALSE(cluster.simulation.run_until(
      [&] { return !is_ready(cluster, 1) || !is_ready(cluster, 2); }, seconds(12)));
  cluster.restart(2);
  EXPECT_FALSE(cluster.simulation.run_until([&] { return !is_ready(cluster, 1); }, seconds(5)));
  EXPECT_TRUE(is_ready(cluster, 2));
}

TEST(SpareMembers, ASlowReadReplicaFallsBehindAndCatchesUpLater) {
  NodeCluster cluster(linked_nodes([](NodeOptions& options) {
    options.replica.catch_up_log_bytes = options.replica.snapshot_log_bytes = 256u << 10;
    options.replica.keep_log_bytes = 4u << 10;
    options.replica.raft.pacing_interval = {};  // or a voter would lag by more than that bound
  }));
  add_read_replica(cluster);
  ASSERT_EQ(cluster.run(4, {"set", "a", "1"}), cluster.ok);
  cluster.narrow(thin_link, 4);
  ASSERT_EQ(fill(cluster, 250), cluster.ok);
  EXPECT_EQ(cluster.lines_with("writes are slowed"), 0);
  EXPECT_GT(cluster.machine(1).first_stored(), cluster.machine(4).last_index());
  EXPECT_TRUE(cluster.run_until(
      [&] { return cluster.machine(4).commit() == cluster.machine(1).commit(); }));
}

// The third voter is no spare member: after one failure, every write waits for all that it lacks.
TEST(SlowVoter, SlowsWritersOnlyFromHalfTheBoundOnAndCanThenStandIn) {
  NodeCluster cluster(
      linked_nodes([](NodeOptions& options) { options.replica.catch_up_log_bytes = 2u << 20; }));
  const auto time_of = [&](int writes) {
    const Instant began = cluster.simulation.now();
    EXPECT_EQ(fill(cluster, writes), cluster.ok);
    return (cluster.simulation.now() - began).ms();
  };
  const int64_t usual_ms = time_of(40);
  cluster.simulation.run_for(seconds(1));
  cluster.narrow(thin_link, 3);
  EXPECT_LT(time_of(40), usual_ms * 2);
  EXPECT_EQ(cluster.lines_with("writes are slowed"), 0);
  ASSERT_EQ(fill(cluster, 400), cluster.ok);
  EXPECT_EQ(cluster.lines_with("writes are slowed"), 1);
  cluster.simulation.crash(NodeId(2));
  EXPECT_LT(time_of(1), 4'000);
}

TEST(SpareMembers, WritersWaitForALearnerOnlyIfAVoterIsMissing) {
  raft::LoneMachine leader({.membership = raft::with_learner(4, 4)});
  leader.lead();
  for (int i = 0; i < 100; ++i) leader.propose();
  leader.sync();
  leader.accept(4, 1);
  const store::EntryPlaces places;
  CatchUp catch_up(*leader, places, 1u << 20, CatchUp::usual_patience);
  catch_up.observe({}, leader.time);
  EXPECT_EQ(catch_up.first_needed(), Index(2));
  EXPECT_GT(catch_up.first_awaited(), leader->last_index());
  leader.turn(raft::PeerDown{NodeId(3)});
  catch_up.observe({}, leader.time);
  EXPECT_EQ(catch_up.first_awaited(), Index(2));
}

TEST(SpareMembers, AWitnessKeepsNoLogForADeadLearnerWhichMustThenReachIt) {
  raft::LoneOptions options{.membership = raft::with_learner(4, 4)};
  options.membership->members[2].witness = true;
  raft::LoneMachine leader(options);
  leader.lead();
  const auto droppable_after_writes = [&] {
    for (int i = 0; i < 10; ++i) leader.propose();
    leader.sync();
    leader.accept(2, leader->last_index().value);
    leader.accept(3, leader->last_index().value);
    leader.tick();
    return leader.sent_to<raft::Heartbeat>(3).at(0).held_with_data;
  };
  EXPECT_EQ(droppable_after_writes(), Index(11));
  leader.accept(4, 10);
  EXPECT_EQ(leader->membership().voters(), 3U);
  EXPECT_EQ(droppable_after_writes(), Index(10));
  leader.accept(4, 11);
  EXPECT_EQ(leader->membership().voters(), 4U);
}

TEST(OverdueKeys, AreRefusedWhileTheWitnessIsFull) {
  NodeCluster cluster(linked_nodes([](NodeOptions& options) {
    make_third_a_witness(options);
    options.log.reserve_bytes = store::reserve_for_segments(options.log.segment_bytes);
  }));
  cluster.simulation.disk(NodeId(3)).set_capacity(3u << 20);
  cluster.simulation.crash(NodeId(2));
  cluster.run(1, {"set", "login", "valid", "ex", "20"});
  cluster.run(1, {"hset", "hash", "code", "1", "name", "2"});
  cluster.run(1, {"hexpire", "hash", "20", "fields", "1", "code"});
  cluster.simulation.run_for(seconds(4));
  EXPECT_THAT(fill(cluster, 300), HasSubstr("coterie member remove 2"));
  for (int i = 0; i < 500 && cluster.run(1, {"del", std::string(8'000, 'k')}) == ":0\r\n";) ++i;
  EXPECT_THAT(cluster.run(1, {"get", "login"}), HasSubstr("valid"));
  cluster.simulation.run_for(seconds(17));
  EXPECT_THAT(cluster.run(1, {"get", "login"}), HasSubstr("-DISKFULL"));
  EXPECT_THAT(cluster.run(1, {"hgetall", "hash"}), HasSubstr("-DISKFULL"));
  EXPECT_EQ(cluster.run(1, {"keys", "log*"}), "*0\r\n");
  EXPECT_EQ(cluster.run(1, {"dbsize"}), ":2\r\n");
  EXPECT_EQ(cluster.run(1, {"strlen", "filler"}), ":20000\r\n");
  cluster.simulation.start(NodeId(2));
  cluster.simulation.run_for(seconds(15));
  EXPECT_EQ(cluster.run(1, {"get", "login"}), "_\r\n");
}

TEST(OverdueKeys, AreHiddenFromStaleReadsOfANodeThatIsCutOff) {
  for (const uint32_t groups : {0, 2}) {
    NodeCluster cluster(linked_nodes());
    if (groups > 0) cluster.shard(groups);
    const auto stale_get = [&](std::string_view key) {
      return cluster.read(3, {"get", key}, true);
    };
    cluster.run(1, {"set", "a", "valid", "ex", "3"});
    cluster.run(1, {"set", "b", "valid", "ex", "300"});
    cluster.simulation.run_for(seconds(1));
    cluster.simulation.partition({NodeId(3)});
    EXPECT_THAT(stale_get("a"), HasSubstr("valid"));
    cluster.simulation.run_for(milliseconds(2'040));
    EXPECT_EQ(stale_get("a"), "_\r\n");
    EXPECT_THAT(stale_get("b"), HasSubstr("valid"));
  }
}

TEST(OverdueKeys, AreNotServedJustAfterTheirDeadlineAndDelayNoOtherRead) {
  for (const uint32_t groups : {0, 2}) {
    NodeCluster cluster(linked_nodes());
    if (groups > 0) cluster.shard(groups);
    cluster.run(1, {"hsetex", "{a}hash", "px", "200", "fields", "1", "code", "valid"});
    ASSERT_EQ(cluster.run(1, {"set", "a", "valid", "px", "200"}), cluster.ok);
    cluster.simulation.run_for(milliseconds(100));
    for (const NodeId id : cluster.simulation.nodes()) cluster.simulation.stall_disk(id);
    cluster.simulation.run_for(milliseconds(102));
    const auto one = cluster.send(1, {"get", "a"}), many = cluster.send(2, {"mget", "a", "b"});
    const auto field = cluster.send(3, {"hget", "{a}hash", "code"});
    const auto other = cluster.send(1, {"get", "{a}other"}),
               list = cluster.send(1, {"keys", "*a*"});
    const auto script = cluster.send(2, {"eval_ro", "return redis.call('get', 'a')", "0"});
    cluster.simulation.run_for(milliseconds(30));
    EXPECT_EQ(one() + many() + field() + list() + script(), "");
    EXPECT_EQ(other(), "_\r\n");
    for (const NodeId id : cluster.simulation.nodes()) cluster.simulation.resume_disk(id);
    EXPECT_EQ(cluster.await(one), "_\r\n");
    EXPECT_EQ(cluster.await(many), "*2\r\n_\r\n_\r\n");
    EXPECT_EQ(cluster.await(field), "_\r\n");
    EXPECT_EQ(cluster.await(list), "*0\r\n");
    EXPECT_EQ(cluster.await(script), "_\r\n");
  }
}

TEST(OverdueKeys, AreWatchedAsTheLogHasThem) {
  NodeCluster cluster(linked_nodes());
  const auto watch = [&] {
    return cluster.ask(1, [](Node& node) {
      const std::string_view key = "a";
      return node.control().read(*state::command_by_number(state::number::revisions), 0, {&key, 1},
                                 true);
    });
  };
  ASSERT_EQ(cluster.run(1, {"set", "a", "valid", "px", "200"}), cluster.ok);
  const std::string before_deadline = watch();
  for (const NodeId id : cluster.simulation.nodes()) cluster.simulation.stall_disk(id);
  cluster.simulation.run_for(milliseconds(210));
  EXPECT_EQ(cluster.read(1, {"get", "a"}, true), "_\r\n");
  EXPECT_EQ(watch(), before_deadline);
}

TEST(OverdueKeys, AFollowerDoesNotWaitForAHeartbeat) {
  NodeCluster cluster(linked_nodes());
  for (uint64_t round = 0; round < 6; ++round) {
    ASSERT_EQ(cluster.run(1, {"set", "a", "valid", "px", "50"}), cluster.ok);
    const Instant limit = cluster.simulation.now() + milliseconds(70);
    while (cluster.run(2 + round % 2, {"get", "a"}) != "_\r\n")
      ASSERT_LT(cluster.simulation.now(), limit);
    EXPECT_LT(cluster.simulation.now(), limit);
  }
}

TEST(OverdueKeys, AreWaitedForWhileTheirEntryIsHeldUp) {
  for (const uint32_t groups : {0, 2}) {
    NodeCluster cluster(linked_nodes());
    if (groups > 0) cluster.shard(groups);
    ASSERT_EQ(cluster.run(1, {"set", "a", "valid", "px", "200"}), cluster.ok);
    cluster.simulation.run_for(milliseconds(100));
    for (const NodeId id : cluster.simulation.nodes()) cluster.simulation.stall_disk(id);
    cluster.simulation.run_for(milliseconds(300));
    const auto one = cluster.send(1, {"get", "a"}), many = cluster.send(2, {"mget", "a", "b"});
    const auto count = cluster.send(3, {"dbsize"});
    EXPECT_EQ(cluster.run(1, {"get", "b"}), "_\r\n");
    cluster.simulation.run_for(milliseconds(100));
    for (const NodeId id : cluster.simulation.nodes()) cluster.simulation.resume_disk(id);
    EXPECT_EQ(cluster.await(count), ":0\r\n");
    EXPECT_EQ(cluster.await(one), "_\r\n");
    EXPECT_EQ(cluster.await(many), "*2\r\n_\r\n_\r\n");
  }
}

}  // namespace
}  // namespace coterie::node::testing
