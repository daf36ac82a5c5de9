// A node reaches a data group of which it holds no replica, whatever happens to the group's leader.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/shard/groups/groups_test_util.h"

namespace coterie::shard::testing {
namespace {

// The group is on the nodes 1 to 3.
struct LinkedCluster : GroupsCluster {
  explicit LinkedCluster(uint64_t seed = 1) : GroupsCluster(5, seed) {
    EXPECT_TRUE(founds({1, 2, 3}));
  }
  // Cuts the way of the replies to node 5, and not that of its requests.
  void deafen_node_5() {
    sim::LinkOptions lossy;
    lossy.loss_probability = 1;
    simulation.link(NodeId(1), NodeId(5)).set_options(lossy);
  }
};

TEST(GroupLink, WritesAreAppliedOnceAndInOrderWhileLeadersDieAndFramesAreLost) {
  for (uint64_t seed = 1; seed <= 2; ++seed) {
    LinkedCluster cluster(seed);
    sim::LinkOptions faulty;
    faulty.loss_probability = faulty.duplicate_probability = faulty.reorder_probability = 0.03;
    cluster.simulation.set_links(faulty);
    std::vector<GroupsCluster::Answer> answers;
    for (int round = 0; round < 4; ++round) {
      ASSERT_TRUE(cluster.run_until([&] { return cluster.leader() != 0; }));
      const NodeId victim(cluster.leader());
      for (int i = 0; i < 60; ++i) {
        answers.push_back(cluster.send(5, "rpush", {"list", std::string(500, 'x')}));
        cluster.simulation.run_for(microseconds(300));
        if (i != 20) continue;
        cluster.simulation.crash(
            victim, {.kind = round % 2 == 0 ? sim::CrashKind::power : sim::CrashKind::process});
      }
      cluster.await(answers.back());
      cluster.simulation.start(victim);
      ASSERT_TRUE(cluster.settles_on({1, 2, 3}));
    }
    for (size_t i = 0; i < answers.size(); ++i)
      ASSERT_EQ(cluster.await(answers[i]), fmt::format(":{}\r\n", i + 1)) << "seed " << seed;
    EXPECT_EQ(cluster.ask(4, "llen", {"list"}), ":240\r\n");
    EXPECT_GT(cluster.lines_with(" installed"), 0) << "no replica has needed a snapshot";
  }
}

TEST(GroupLink, TheNextLeaderGivesTheRepliesAndMessagesThatTheLastCouldNotSend) {
  LinkedCluster cluster;
  const auto served = cluster.send(5, "blpop", {"first", "0"});
  const auto waiting = cluster.send(5, "blpop", {"second", "0"});
  ASSERT_EQ(cluster.ask(5, "publish", {"news", "one"}), ":0\r\n");
  cluster.deafen_node_5();
  const auto counted = cluster.send(5, "incr", {"counter"});
  ASSERT_EQ(cluster.ask(4, "rpush", {"first", "a"}), ":1\r\n");
  ASSERT_EQ(cluster.ask(4, "publish", {"news", "two"}), ":0\r\n");
  ASSERT_EQ(cluster.ask(4, "get", {"counter"}), "$1\r\n1\r\n");
  ASSERT_FALSE(served->has_value() || counted->has_value());
  cluster.simulation.crash(NodeId(1));
  EXPECT_EQ(cluster.await(counted), ":1\r\n");
  EXPECT_EQ(cluster.await(served), "*2\r\n$5\r\nfirst\r\n$1\r\na\r\n");
  EXPECT_FALSE(waiting->has_value());
  ASSERT_EQ(cluster.ask(4, "rpush", {"second", "b"}), ":1\r\n");
  EXPECT_EQ(cluster.await(waiting), "*2\r\n$6\r\nsecond\r\n$1\r\nb\r\n");
  for (const uint64_t id : {2, 4, 5})
    EXPECT_EQ(cluster.at(id)->published, (std::vector<std::string>{"one", "two"})) << id;
  EXPECT_EQ(cluster.at(5)->gaps, 0);
}

TEST(GroupLink, MessagesThatTheNextLeaderCannotRepeatAreAGap) {
  LinkedCluster cluster;
  ASSERT_EQ(cluster.ask(5, "publish", {"news", "one"}), ":0\r\n");
  cluster.deafen_node_5();
  for (int i = 0; i < 3; ++i)
    ASSERT_EQ(cluster.ask(4, "publish", {"news", std::string(1u << 20, 'm')}), ":0\r\n");
  cluster.simulation.crash(NodeId(1));
  ASSERT_EQ(cluster.ask(5, "incr", {"counter"}), ":1\r\n");
  EXPECT_EQ(cluster.at(5)->published.size(), 1u);
  EXPECT_EQ(cluster.at(5)->gaps, 1);
}

TEST(GroupLink, ACancelledRequestLeavesItsLineAndAnUnblockedOneIsAnswered) {
  LinkedCluster cluster;
  CallId first = 0, second = 0;
  const auto cancelled = cluster.send(5, "blpop", {"queue", "0"}, &first);
  const auto unblocked = cluster.send(5, "blpop", {"queue", "0"}, &second);
  cluster.simulation.run_for(seconds(12));  // what waits has no timeout
  cluster.simulation.poke(NodeId(5), [&] {
    cluster.at(5)->groups.cancel(first);
    EXPECT_TRUE(cluster.at(5)->groups.unblock(second));
  });
  EXPECT_TRUE(cluster.await(unblocked).starts_with("-UNBLOCKED"));
  ASSERT_EQ(cluster.ask(4, "rpush", {"queue", "a"}), ":1\r\n");
  EXPECT_EQ(cluster.ask(5, "llen", {"queue"}), ":1\r\n");
  EXPECT_FALSE(cancelled->has_value());
}

TEST(GroupLink, AReplyMayBeLargerThanAFrame) {
  LinkedCluster cluster;
  const std::string value(1u << 20, 'v');
  ASSERT_EQ(cluster.ask(5, "set", {"large", value}), "+OK\r\n");
  const std::string reply = cluster.ask(5, "mget", std::vector<std::string>(66, "large"));
  EXPECT_GT(reply.size(), world::frame_bytes_max);
  EXPECT_TRUE(reply.starts_with("*66\r\n") && reply.ends_with(value + "\r\n"));
  const std::string too_much(NodeGroups::write_bytes_max, 'v');
  EXPECT_TRUE(cluster.ask(5, "set", {"large", too_much}).starts_with("-ERR not executed"));
}

TEST(GroupLink, ErrorsNameTheGroupThatHasNoMajorityAndOthersGoOn) {
  LinkedCluster cluster;
  cluster.add_group({3, 4, 5});
  ASSERT_TRUE(cluster.settles_on({3, 4, 5}, GroupId(3)));
  cluster.simulation.crash(NodeId(1));
  cluster.simulation.crash(NodeId(2));
  const auto sent = cluster.send(5, "incr", {"counter"});
  cluster.simulation.run_for(seconds(4));
  const auto unsent = cluster.send(5, "incr", {"counter"});
  EXPECT_EQ(cluster.await(cluster.send(5, GroupId(3), *state::find_command("incr"), {"other"})),
            ":1\r\n");
  EXPECT_EQ(cluster.await(sent), "-UNKNOWN the outcome of this command is not known (group 2)\r\n");
  EXPECT_EQ(cluster.await(unsent), "-CLUSTERDOWN not executed: no majority (group 2)\r\n");
  EXPECT_EQ(cluster.at(5)->groups.leader(GroupsCluster::group), NodeId());
}

TEST(GroupLink, WritesDoNotTimeOutWhileTheyAreSlowedForAFollower) {
  GroupsCluster cluster(4);
  cluster.options.replica.catch_up_log_bytes = 128u << 10;
  cluster.options.replica.raft.snapshot_chunk_bytes = 16u << 10;
  cluster.options.replica.request_timeout = seconds(1);
  cluster.restart_all();
  ASSERT_TRUE(
      cluster.run_until([&] { return cluster.at(1)->control->not_ready_reason().empty(); }));
  ASSERT_TRUE(cluster.founds({1, 2, 3}));
  int sent = 0;
  const auto write_some = [&] {
    std::vector<GroupsCluster::Answer> answers(16);
    for (GroupsCluster::Answer& answer : answers)
      answer = cluster.send(4, "set", {std::to_string(sent++ % 150), std::string(2'000, 'x')});
    for (const GroupsCluster::Answer& answer : answers) EXPECT_EQ(cluster.await(answer), "+OK\r\n");
  };
  cluster.simulation.crash(NodeId(3));
  while (sent < 300) write_some();
  sim::LinkOptions narrow;
  narrow.bytes_per_second = 64u << 10;
  cluster.simulation.link(NodeId(1), NodeId(3)).set_options(narrow);
  cluster.simulation.start(NodeId(3));
  cluster.simulation.run_for(milliseconds(500));
  while (sent < 3'000 && cluster.lines_with("has installed the snapshot") == 0) write_some();
  EXPECT_GT(cluster.lines_with("writes are slowed"), 0);
}

TEST(GroupLink, ANodeThatWasCutOffForLongOpensANewSession) {
  LinkedCluster cluster;
  ASSERT_EQ(cluster.ask(5, "incr", {"counter"}), ":1\r\n");
  cluster.simulation.pause(NodeId(5));
  const state::State& state = *node::live_state(cluster.at(1)->groups.find(GroupsCluster::group));
  ASSERT_TRUE(cluster.run_until([&] { return state.sessions_of(NodeId(5)).empty(); }));
  cluster.simulation.unpause(NodeId(5));
  ASSERT_TRUE(cluster.run_until([&] { return !state.sessions_of(NodeId(5)).empty(); }));
  EXPECT_EQ(cluster.ask(5, "incr", {"counter"}), ":2\r\n");
}

TEST(GroupLink, ALocalLeaderCostsNoMoreTurnsThanTheControlGroupDoes) {
  GroupsCluster cluster(1);
  ASSERT_TRUE(cluster.founds({1}));
  ASSERT_EQ(cluster.ask(1, "incr", {"counter"}), ":1\r\n");
  const auto events_for = [&](GroupId group) {
    uint64_t fewest = UINT64_MAX;
    for (int i = 0; i < 10; ++i) {
      cluster.simulation.run_for(milliseconds(7));
      const uint64_t before = cluster.simulation.events();
      cluster.await(cluster.send(1, group, *state::find_command("publish"), {"news", "text"}));
      fewest = std::min(fewest, cluster.simulation.events() - before);
    }
    return fewest;
  };
  EXPECT_LE(events_for(GroupsCluster::group), events_for(state::control_group));
}

TEST(GroupLink, BelievesNeitherAnEarlierTermNorAnotherFoundingNorAStranger) {
  LinkedCluster cluster;
  NodeGroups& groups = cluster.at(5)->groups;
  const Term term = groups.status_of(GroupsCluster::group)->status.term;
  const ClusterId identity = groups.map()->find(GroupsCluster::group)->identity;
  const auto believes = [&](NodeId from, Term in, ClusterId of) {
    const std::string frame =
        node::encode_envelope({node::EnvelopeKind::of_message, GroupsCluster::group, of}).text() +
        encode_message(GroupMessage{GroupStatus{from, in}}).text();
    cluster.simulation.poke(NodeId(5), [&] { groups.on_frame(from, Payload::copy_of(frame)); });
    return cluster.run_until([&] { return groups.leader(GroupsCluster::group) == from; },
                             milliseconds(10));
  };
  ClusterId other = identity;
  ++other.low;
  EXPECT_FALSE(believes(NodeId(2), term.previous(), identity));
  EXPECT_FALSE(believes(NodeId(2), term.next(), other));
  EXPECT_FALSE(believes(NodeId(9), term.next(), identity));
  EXPECT_TRUE(believes(NodeId(2), term.next(), identity));
}

TEST(GroupLink, EveryNodeHearsHowAGroupIs) {
  LinkedCluster cluster;
  ASSERT_EQ(cluster.ask(4, "set", {"key", "value", "EX", "100"}), "+OK\r\n");
  const auto heard = [&] { return cluster.at(5)->groups.status_of(GroupsCluster::group)->status; };
  ASSERT_TRUE(cluster.run_until([&] { return heard().keys == 1; }, seconds(2)));
  EXPECT_EQ(heard().databases.at(0).expiring, 1);
  EXPECT_EQ(heard().voters, node_ids({1, 2, 3}));
  EXPECT_EQ(heard().limit_bytes, 8ull << 30);
}

}  // namespace
}  // namespace coterie::shard::testing
