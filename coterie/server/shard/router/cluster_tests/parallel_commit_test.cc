// Writes across groups that take one commit, and the early reply of those that take two.
#include <set>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/shard/router/testing/memory_cluster.h"
#include "coterie/server/shard/speculation/reply_parts.h"
#include "coterie/server/state/keyspace/scan_cursor.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::shard {
namespace {

using state::bulk;
using ::testing::HasSubstr;
using ::testing::StartsWith;

// With four groups: "b" is in group 2, "c" in 3, "d" in 4, and "a" and "e" in 5.
class Staged : public ::testing::Test {
 protected:
  using Commands = std::vector<MemoryCluster::Words>;

  // Through node 2, which leads no group. Returns the last ticket.
  node::Ticket send(const Commands& pipeline) {
    node::Ticket last = 0;
    for (const MemoryCluster::Words& words : pipeline) last = cluster_.submit(words, 1, 2);
    return last;
  }
  node::Ticket send_multi(const Commands& commands, const std::vector<state::Guard>& guards = {}) {
    return cluster_.submit_encoded(encoded_transaction(commands, guards), 1, 2);
  }
  // The replies that node 2 has after so many further entries. It then pauses.
  std::string replies_after(uint64_t entries) {
    const uint64_t end = cluster_.entries() + entries;
    while (cluster_.entries() < end && cluster_.step()) continue;
    cluster_.paused = NodeId(2);
    std::string all;
    for (const auto& [ticket, reply] : cluster_.node(2).queues->take_answers()) all += reply.view();
    return all;
  }
  void resume() {
    cluster_.paused = {};
    cluster_.expect_clean();
  }

  MemoryCluster cluster_{1, 4};
};

TEST_F(Staged, APipelineIsAnsweredAfterOneEntryInEachGroup) {
  const MemoryCluster::Words script{"eval", "return redis.call('incr', KEYS[1])", "1", "c"};
  cluster_.run(script);
  send({{"set", "a", "1"},
        {"once", "me", "1", "incr", "b"},
        script,
        {"lpush", "a", "x"},
        {"set", "d", "1"},
        {"once", "me", "1", "incr", "b"},
        {"get", "a"},
        {"set", "d", "2", "NX"}});
  EXPECT_THAT(replies_after(4),
              ::testing::AllOf(StartsWith("+OK\r\n:1\r\n:2\r\n-WRONGTYPE"),
                               ::testing::EndsWith("+OK\r\n:1\r\n" + bulk("1") + "_\r\n")));
  resume();
  EXPECT_EQ(cluster_.run({"once", "me", "1", "incr", "b"}), ":1\r\n");
  EXPECT_EQ(cluster_.run({"mget", "b", "c"}), "*2\r\n" + bulk("1") + bulk("2"));
}

TEST_F(Staged, DividedCommandsAndAMultiTakeOneEntryInEachGroup) {
  send({{"mset", "a", "1", "b", "2", "e", "3"}});
  send_multi(
      {{"incr", "a"}, {"expire", "a", "9"}, {"mget", "e", "b", "a"}, {"del", "b", "e", "b"}});
  EXPECT_EQ(replies_after(2),
            "+OK\r\n*4\r\n:2\r\n:1\r\n*3\r\n" + bulk("3") + bulk("2") + bulk("2") + ":2\r\n");
  resume();
}

TEST_F(Staged, AMultiWithWatchTakesOneCommitAndFailsAfterAChange) {
  cluster_.run({"set", "c", "1"});
  const state::Guard guard{0, "c", state::seen(cluster_.state(GroupId(3)).data(), 0, "c")};
  send_multi({{"incr", "a"}, {"incr", "c"}}, {guard});
  EXPECT_EQ(replies_after(2), "*2\r\n:1\r\n:2\r\n");
  resume();
  EXPECT_EQ(cluster_.await(send_multi({{"incr", "a"}}, {guard})), "*-1\r\n");
  EXPECT_EQ(cluster_.run({"get", "a"}), bulk("1"));
}

TEST_F(Staged, AnErrorRollsBackAllGroupsIfTheMultiAsksForThat) {
  cluster_.run({"set", "b", "text"});
  EXPECT_THAT(cluster_.await(send_multi({{"onerror", "rollback"}, {"incr", "a"}, {"incr", "b"}})),
              StartsWith("-EXECABORT"));
  EXPECT_EQ(cluster_.run({"exists", "a"}), ":0\r\n");
}

TEST_F(Staged, AMoveIsAnsweredAfterItsCommit) {
  cluster_.run({"rpush", "a", "x"});
  send({{"lmove", "a", "b", "LEFT", "LEFT"}});
  EXPECT_EQ(replies_after(3), bulk("x"));
  EXPECT_EQ(cluster_.run({"dbsize"}), ":1\r\n");
  resume();
}

TEST_F(Staged, ReadsThatNameNoKeysSeeAnAcknowledgedWrite) {
  for (const auto& [read, part] :
       std::map<MemoryCluster::Words, std::string>{{{"scan", "0", "COUNT", "100"}, bulk("b")},
                                                   {{"dbsize"}, ":2"},
                                                   {{"keys", "*"}, "*2"},
                                                   {{"randomkey"}, "$1"},
                                                   {{"#1820", "{b}"}, ":1"}}) {
    cluster_.run({"flushall"});
    resume();
    send({{"mset", "a", "1", "b", "1"}});
    ASSERT_EQ(replies_after(2), "+OK\r\n");
    EXPECT_THAT(cluster_.run(read), HasSubstr(part)) << read[0];
  }
}

TEST_F(Staged, AScanDoesNotReadASlotAtItsFormerOwner) {
  constexpr uint16_t slot_of_b = 3'300;
  cluster_.hand_over({{slot_of_b, slot_of_b}}, GroupId(3), true);
  cluster_.paused = NodeId(1);  // so group 2 does not learn of the commit yet
  cluster_.down = {};
  ASSERT_EQ(cluster_.await(send({{"set", "b", "1"}})), "+OK\r\n");
  const node::Ticket scan = send({{"scan", "0"}});
  cluster_.settle();
  resume();
  EXPECT_THAT(cluster_.await(scan), HasSubstr(bulk("b")));
}

TEST_F(Staged, AMultiHasOneTimeInAllGroups) {
  cluster_.log(GroupId(2)).now_ms += 50;
  cluster_.await(send_multi({{"set", "a", "1", "PX", "100"}, {"set", "b", "1", "PX", "100"}}));
  EXPECT_EQ(cluster_.run({"pexpiretime", "a"}), cluster_.run({"pexpiretime", "b"}));
  cluster_.log(GroupId(2)).now_ms += 100;
  EXPECT_EQ(cluster_.await(send_multi({{"incr", "a"}, {"incr", "b"}})), "*2\r\n:1\r\n:1\r\n");
  cluster_.expect_clean();
}

TEST_F(Staged, AGroupGivesNoTokenTwice) {
  send_multi({{"set", "a", "1", "TOKEN"}, {"set", "b", "1"}});
  const Reply replies = Payload::copy_of(replies_after(2));
  EXPECT_GT(leading_number(Payload::copy_of(cluster_.run({"set", "e", "1", "TOKEN"}))),
            leading_number(Payload::copy_of(after_first_line(replies))));
}

TEST_F(Staged, AScriptLocksTheKeysThatItHasNotDeclared) {
  const MemoryCluster::Words script{"eval", "return redis.call('incr', 'e')", "1", "a"};
  cluster_.run(script);
  send({script, {"incr", "b"}, {"incr", "c"}, {"incr", "d"}});
  EXPECT_THAT(replies_after(4), StartsWith(":2\r\n"));
  EXPECT_EQ(cluster_.run({"incr", "e"}), ":3\r\n");
}

TEST_F(Staged, APipelineDoesNotTakeAnElementPastAClientThatWaits) {
  const node::Ticket waiter = cluster_.submit({"blpop", "a", "0"}, 7, 2);
  cluster_.settle();
  EXPECT_EQ(
      cluster_.await(send({{"lpush", "a", "x"}, {"incr", "b"}, {"incr", "c"}, {"lpop", "a"}})),
      "_\r\n");
  EXPECT_THAT(cluster_.reply(waiter), HasSubstr(bulk("x")));
}

TEST_F(Staged, APipelineDoesNotOverwriteAListPastAClientThatWaits) {
  const node::Ticket waiter = cluster_.submit({"blpop", "a", "0"}, 7, 2);
  cluster_.settle();
  cluster_.await(send({{"lpush", "a", "x"}, {"incr", "b"}, {"incr", "c"}, {"set", "a", "text"}}));
  EXPECT_THAT(cluster_.reply(waiter), HasSubstr(bulk("x")));
}

TEST_F(Staged, TheMessagesOfAPipelineKeepTheirOrder) {
  const uint64_t before = cluster_.entries();
  for (const char* name : {"d", "a", "c", "b"})
    send({{"set", name, "1"}, {"publish", name, "set"}});
  cluster_.settle();
  EXPECT_THAT(cluster_.published, ::testing::ElementsAre("d set", "a set", "c set", "b set"));
  EXPECT_EQ(cluster_.entries() - before, 8u);
}

TEST_F(Staged, AGroupThatFailsDuringTheVoteHoldsNoOtherKeys) {
  const node::Ticket both = send({{"mset", "a", "7", "b", "7"}});
  cluster_.node(2).queues->turn();
  cluster_.down = GroupId(2);
  cluster_.settle();
  const node::Ticket one = cluster_.submit({"incr", "a"});
  cluster_.pass(milliseconds(100));
  EXPECT_EQ(cluster_.reply(one), ":1\r\n");
  EXPECT_THAT(cluster_.await(both), StartsWith("-CLUSTERDOWN"));
  cluster_.down = {};
  EXPECT_EQ(cluster_.run({"exists", "b"}), ":0\r\n");
  cluster_.expect_clean();
}

TEST_F(Staged, AGroupKeepsNoMoreStepsThanFitIntoItsWorkingMemory) {
  const GroupId group(5);
  cluster_.set_ceiling(group, 1'000'000);
  for (uint64_t client = 1; client <= 12; ++client)
    cluster_.submit({"del", fmt::format("{{a}}{:40000}", client), fmt::format("{{b}}{}", client)},
                    client);
  cluster_.node().queues->turn();
  cluster_.down = GroupId(2);
  cluster_.settle();
  uint64_t kept_bytes = 0;
  for (const auto& [id, one] : cluster_.state(group).data().shard->locks.all())
    kept_bytes += one.parts.size();
  EXPECT_GT(kept_bytes, 200'000u);
  EXPECT_LE(kept_bytes, 250'000u);
}

TEST(StagedContention, HotKeysNeitherDeadlockNorLoseAWrite) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    MemoryCluster cluster(seed, 4, 3);
    std::vector<node::Ticket> tickets;
    for (uint64_t client = 1; client <= 12; ++client) {
      tickets.push_back(cluster.submit_encoded(encoded_transaction({{"incr", "a"}, {"incr", "b"}}),
                                               client, 1 + client % 3));
    }
    cluster.settle();  // without the passing of time, so no timeout has helped
    std::set<std::string> got, expected;
    for (const node::Ticket ticket : tickets) {
      got.insert(cluster.reply(ticket));
      expected.insert(fmt::format("*2\r\n:{0}\r\n:{0}\r\n", expected.size() + 1));
    }
    EXPECT_EQ(got, expected);
    cluster.expect_clean();
  }
}

// Resolvers suspect a live coordinator, which may also lose the answer to a vote and withdraw the others.
TEST(StagedRace, TheReplyAgreesWithWhatTheResolversHaveDone) {
  for (uint64_t seed = 1; seed <= 120; ++seed) {
    SCOPED_TRACE(seed);
    MemoryCluster cluster(seed, 2);
    if (seed % 3 != 0) cluster.unanswered_entry = cluster.entries() + 2;
    const node::Ticket ticket =
        cluster.submit_encoded(encoded_transaction({{"incr", "a"}, {"incr", "b"}}), 1, 2);
    for (int i = 0; i < (seed % 3 != 0 ? 2 : 1); ++i) cluster.step();
    cluster.closed_links = {NodeId(2)};
    cluster.paused = NodeId(2);
    for (uint64_t i = 0; i < seed % 8; ++i) cluster.step();
    cluster.paused = {};
    const std::string reply = cluster.await(ticket);
    cluster.expect_clean();
    EXPECT_EQ(cluster.run({"get", "a"}), cluster.run({"get", "b"}));
    if (reply.starts_with("-UNKNOWN")) continue;
    EXPECT_EQ(reply, "*2\r\n:1\r\n:1\r\n");
    EXPECT_EQ(cluster.run({"get", "a"}), bulk("1"));
  }
}

TEST(ClosedLink, FreesTheKeysOfItsCoordinatorWithoutAPause) {
  const std::vector<MemoryCluster::Words> swaps[] = {{{"del", "a"}, {"set", "b", "1"}},
                                                     {{"rename", "a", "b"}}};
  for (const auto& commands : swaps) {
    for (uint64_t steps = 1; steps <= 4; ++steps) {
      MemoryCluster cluster(steps, 2);
      cluster.run({"set", "a", "1"});
      cluster.submit_encoded(encoded_transaction(commands), 1, 2);
      for (uint64_t i = 0; i < steps; ++i) cluster.step();
      cluster.kill(2);
      cluster.closed_links = {NodeId(2)};
      cluster.settle();
      const node::Ticket count = cluster.submit({"del", "a", "b"});
      cluster.settle();
      EXPECT_EQ(cluster.reply(count), ":1\r\n") << commands[0][0] << " " << steps;
    }
  }
}

}  // namespace
}  // namespace coterie::shard
