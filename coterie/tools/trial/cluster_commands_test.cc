// Commands that need several nodes for their reply, on three whole nodes in a simulated world:
// PUBLISH, PUBSUB, CLIENT LIST, REDIRECT, WAIT, CLUSTER, SENTINEL and FAILOVER.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/connection/testing/test_client.h"
#include "coterie/tools/trial/clients/subscribers.h"
#include "coterie/tools/trial/served_test_util.h"

namespace coterie::trial {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

// The test starts them, after it has changed their options.
class ThreeUnstartedNodes : public ServedTest {
 protected:
  ThreeUnstartedNodes() : ServedTest(seconds(5)) {}

  std::string text_of(const resp::Value& reply) const override {
    std::string text = resp::describe(reply);
    std::erase(text, '"');
    return text;
  }
  // With the options as they are now. Node 1 leads afterwards.
  void start() {
    restart_all_empty();
    elect_first();
  }
  void elect_first() {
    simulation.run_for(seconds(3));
    hand_over(leader_at(2), 1);  // an older leader would ignore CLUSTER FAILOVER
    simulation.run_for(seconds(1));
    ASSERT_EQ(leader_at(2), 1u);
  }
  uint64_t leader_at(uint64_t id) { return node(id).leader().value; }
};

class ThreeNodes : public ThreeUnstartedNodes {
 protected:
  void SetUp() override { start(); }
};

TEST_F(ThreeNodes, EveryNodeCountsASubscriptionOnceItIsConfirmed) {
  for (uint64_t count = 1; count <= 6; ++count) {
    Client& asker = connect(count / 2 % 3 + 1);
    call(connect(count % 3 + 1), "SUBSCRIBE room");
    EXPECT_EQ(call(asker, "PUBSUB NUMSUB none room"), fmt::format("[none, 0, room, {}]", count));
    EXPECT_EQ(call(asker, "PUBLISH room hello"), std::to_string(count));
  }
}

TEST_F(ThreeNodes, NamesOnSeveralNodesCountOnce) {
  for (uint64_t id = 1; id <= 3; ++id)
    call(connect(id),
         fmt::format("SUBSCRIBE c\nSUBSCRIBE c{0}\nPSUBSCRIBE p*\nPSUBSCRIBE p{0}", id));
  EXPECT_EQ(call(connect(2), "PUBSUB CHANNELS"), "[c, c1, c2, c3]");
  EXPECT_EQ(call(connect(2), "PUBSUB CHANNELS *3"), "[c3]");
  EXPECT_EQ(call(connect(2), "PUBSUB NUMPAT"), "4");
  EXPECT_THAT(call(connect(2), "PUBSUB CHANNELS a b"), HasSubstr("wrong number of arguments"));
}

TEST_F(ThreeNodes, ShardChannelsAreApartFromTheOthers) {
  Client &sharded = connect(2), &plain = connect(3), &asker = connect(1);
  EXPECT_EQ(call(sharded, "SUBSCRIBE other\nSSUBSCRIBE c"), "[ssubscribe, c, 1]");
  call(plain, "SUBSCRIBE c\nPSUBSCRIBE *");
  EXPECT_EQ(call(asker, "SPUBLISH c one"), "1");
  EXPECT_EQ(call(asker, "PUBLISH c two"), "2");
  EXPECT_EQ(next(sharded), "[smessage, c, one]");
  EXPECT_EQ(next(plain), "[message, c, two]");
  EXPECT_EQ(call(asker, "PUBSUB SHARDCHANNELS"), "[c]");
  EXPECT_EQ(call(asker, "PUBSUB SHARDNUMSUB c other"), "[c, 1, other, 0]");
  EXPECT_EQ(call(sharded, "RESET"), "RESET");
  EXPECT_EQ(call(asker, "PUBSUB SHARDCHANNELS"), "[]");
}

TEST_F(ThreeNodes, TransactionsCountAllNodesToo) {
  call(connect(3), "SUBSCRIBE c");
  Client& client = connect(2);
  EXPECT_EQ(call(client, "MULTI\nPING\nPUBSUB NUMSUB c\nEXEC"), "[PONG, [c, 1]]");
  EXPECT_EQ(call(client, "MULTI\nPUBLISH c m\nGET k\nPUBSUB CHANNELS\nSPUBLISH c m\nINCR n\nEXEC"),
            "[1, nil, [c], 0, 1]");
  EXPECT_EQ(call(client, "WATCH n\nINCR n\nMULTI\nPUBLISH c m\nEXEC"), "nil");
  std::string many = "MULTI\n";
  for (size_t i = 1; i < server::questions_per_transaction_max; ++i)
    many += fmt::format("PUBSUB NUMSUB {}\n", i);
  EXPECT_THAT(call(client, many + "PUBSUB NUMSUB c\nPUBSUB CHANNELS\nEXEC"),
              testing::ContainsRegex("c, 1], .error. ERR a transaction can ask"));
}

TEST_F(ThreeNodes, TheSubscribersOfABusyNodeAreCounted) {
  for (uint64_t id : {2, 3}) call(connect(id), fmt::format("SUBSCRIBE c\nPSUBSCRIBE p{}", id));
  Client& client = connect(1);
  simulation.pause(NodeId(3));
  EXPECT_EQ(call(client, "PUBLISH c m"), "2");
  EXPECT_LT(took, milliseconds(40));
  for (const Duration bound : {milliseconds(1'100), milliseconds(20)}) {
    EXPECT_EQ(call(client, "PUBSUB NUMSUB c"), "[c, 2]");
    EXPECT_LT(took, bound);
  }
  simulation.pause(NodeId(2));
  for (int i = 0; i < 2; ++i) EXPECT_EQ(call(client, "PUBSUB NUMPAT"), "2");
  EXPECT_EQ(call(client, "PUBSUB CHANNELS"), "[c]");
  for (uint64_t id : {2, 3}) simulation.unpause(NodeId(id));
  simulation.run_for(milliseconds(50));
  EXPECT_EQ(call(client, "PUBSUB NUMSUB c"), "[c, 2]");
  EXPECT_EQ(call(client, "PUBLISH c m"), "2");
}

constexpr const char* publishing_script = "EVAL \"return redis.call('publish', 'c', 'm')\" 0";

TEST_F(ThreeNodes, AScriptIsToldTheReceiversOfAllNodes) {
  call(connect(2), "SUBSCRIBE c");
  call(connect(3), "PSUBSCRIBE *");
  EXPECT_EQ(call(connect(1), publishing_script), "2");
  EXPECT_EQ(call(connect(2), "ONCE me 1 PUBLISH c m"), "2");
}

TEST_F(ThreeUnstartedNodes, OlderDataAreServedOnlyOnceAMajorityHasRaisedTheirLevel) {
  options.replica.feature_level = 9;
  start();
  call(connect(1), "SET k v");
  simulation.run_for(seconds(2));
  options.replica.feature_level = feature_level_known;
  crash_all();
  simulation.start(NodeId(1));
  Client& early = connect(1);
  EXPECT_EQ(call(early, "PING"), "PONG");
  EXPECT_THAT(call(early, "READONLY\nGET k"), HasSubstr("from a version before 0.5"));
  simulation.start(NodeId(2));
  simulation.run_for(seconds(2));
  EXPECT_EQ(call(early, "GET k"), "v");
  EXPECT_THAT(call(early, "INFO coterie"), HasSubstr("feature_level:18\r\n"));
}

TEST_F(ThreeNodes, UsersAreKeptApartAlsoUnderANewLeader) {
  Client &admin = connect(1), &shop = connect(2), &blog = connect(2);
  for (const char* user : {"shop", "blog"})
    call(admin, fmt::format("ACL SETUSER {0} on >secret +@all ~{0}:* ~feeds:*", user));
  call(admin, "CONFIG SET once-memory 4mb\nSETRANGE shop:large 200000 v");
  call(shop, "AUTH shop secret\nFEED CREATE feeds:shop PREFIX shop:1\nSET shop:1 salary");
  EXPECT_EQ(call(blog, "AUTH blog secret\nONCE client 1 INCR blog:n"), "1");
  EXPECT_THAT(call(blog, "XRANGE feeds:shop - +"), HasSubstr("NOPERM"));
  for (int i = 0; i < 25; ++i) call(shop, fmt::format("ONCE {} 1 GETEX shop:large", i));
  simulation.crash(NodeId(1));
  simulation.run_for(seconds(2));
  Client& moved = connect(3);
  EXPECT_EQ(call(moved, "AUTH blog secret\nONCE client 1 INCR blog:n"), "1");
  EXPECT_THAT(call(moved, "COPY feeds:shop blog:copy"), HasSubstr("NOPERM"));
  EXPECT_THAT(call(shop, "ONCE 0 1 GETEX shop:large"), HasSubstr("ONCEEXPIRED"));
  EXPECT_THAT(call(shop, "XRANGE feeds:shop - +"), HasSubstr("salary"));
}

TEST_F(ThreeNodes, ANodeThatHasJustStartedConfirmsOnlyWhatIsCounted) {
  call(connect(3), "SUBSCRIBE c\nPSUBSCRIBE *");
  Client& publisher = connect(1);
  restart(3);
  ASSERT_TRUE(simulation.run_until([&] { return replica(3) != nullptr; }, seconds(1)));
  call(connect(3), "SUBSCRIBE c");
  EXPECT_EQ(call(publisher, "PUBLISH c m"), "1");
}

TEST_F(ThreeNodes, SubscribersOfANodeThatDiesOrStopsCountNoLonger) {
  for (uint64_t id : {2, 3}) call(connect(id), "SUBSCRIBE c");
  simulation.crash(NodeId(3), {.kind = sim::CrashKind::process});
  simulation.run_for(seconds(2));
  EXPECT_EQ(call(connect(1), "PUBLISH c m"), "1");
  simulation.poke(NodeId(2), [&] { served(2).hub().subscription_reports().withdraw(); });
  simulation.run_for(milliseconds(100));
  EXPECT_EQ(call(connect(1), "PUBLISH c m"), "0");
}

TEST_F(ThreeNodes, ANodeThatIsCutOffTakesSubscriptionsAndReportsThemInItsNextSession) {
  Client& subscriber = connect(3);
  call(subscriber, "SUBSCRIBE c");
  simulation.partition({NodeId(3)});
  EXPECT_EQ(call(subscriber, "PSUBSCRIBE *"), "[psubscribe, *, 2]");
  simulation.run_for(seconds(35));
  EXPECT_EQ(call(connect(3), "SUBSCRIBE c"), "[subscribe, c, 1]");
  EXPECT_LT(took, milliseconds(20));
  EXPECT_EQ(call(connect(1), "PUBLISH c m"), "0");
  EXPECT_TRUE(miscounted_subscribers(simulation, {NodeId(3)}));
  simulation.heal();
  simulation.run_for(seconds(10));
  EXPECT_EQ(call(connect(1), "PUBLISH c m"), "3");
  EXPECT_EQ(miscounted_subscribers(simulation, {NodeId(3)}), std::nullopt);
}

TEST_F(ThreeNodes, InvalidationsReachATargetOnAnotherNode) {
  Client &target = connect(3), &reader = connect(2), &writer = connect(1);
  const std::string id = call(target, "CLIENT ID");
  call(target, "SUBSCRIBE __redis__:invalidate");
  EXPECT_THAT(call(reader, "CLIENT TRACKING ON REDIRECT 3000"), HasSubstr("does not exist"));
  EXPECT_EQ(call(reader, "HELLO 3\nCLIENT TRACKING ON REDIRECT " + id + "\nCLIENT GETREDIR"), id);
  call(reader, "MGET a b c");
  call(writer, "MSET a 1 b 1");
  EXPECT_EQ(next(target), "[message, __redis__:invalidate, [a]]");
  EXPECT_EQ(next(target), "[message, __redis__:invalidate, [b]]");
  // A connection that has the same id after a restart is another one.
  restart(3);
  simulation.run_for(seconds(2));
  Client& stranger = connect(3);
  ASSERT_EQ(call(stranger, "HELLO 3\nCLIENT ID"), id);
  call(writer, "SET c 1");
  EXPECT_EQ(next(reader), "push[tracking-redir-broken, " + id + "]");
  EXPECT_TRUE(stranger.replies.empty());
}

TEST_F(ThreeNodes, AnInvalidationThatIsNotConfirmedEmptiesTheCacheOrClosesTheReader) {
  Client &target = connect(3), &reader = connect(2), &writer = connect(1);
  const std::string redirect = "CLIENT TRACKING ON REDIRECT " + call(target, "HELLO 3\nCLIENT ID");
  call(reader, redirect + "\nMGET a b");
  simulation.partition({NodeId(3)});
  call(writer, "SET a 1");
  simulation.run_for(milliseconds(1'200));
  simulation.heal();
  simulation.run_for(seconds(4));
  ASSERT_FALSE(target.replies.empty());
  EXPECT_EQ(target.replies.back(), "push[invalidate, nil]");
  EXPECT_FALSE(reader.closed);
  simulation.partition({NodeId(3)});
  call(writer, "SET b 1");
  EXPECT_TRUE(simulation.run_until([&] { return reader.closed; }, seconds(15)));
  EXPECT_THAT(call(connect(2), redirect), HasSubstr("another node, which does not answer"));
}

TEST_F(ThreeNodes, InfoCountsTheKeysThatThisNodesClientsWaitFor) {
  call(connect(2), "XGROUP CREATE s g $ MKSTREAM\nWATCH a b");
  call(connect(2), "WATCH b c");
  for (const char* waits :
       {"BLPOP a b 0", "BLPOP b 100", "XREADGROUP GROUP g c BLOCK 0 STREAMS s >"})
    send(connect(2), waits);
  send(connect(3), "BLPOP elsewhere 100");
  simulation.run_for(milliseconds(100));
  EXPECT_THAT(
      call(connect(2), "INFO clients"),
      AllOf(HasSubstr("clients_in_timeout_table:1"), HasSubstr("total_watched_keys:3"),
            HasSubstr("total_blocking_keys:3"), HasSubstr("total_blocking_keys_on_nokey:1")));
}

TEST_F(ThreeNodes, AClientMayLeaveWhileItsQuestionIsOpen) {
  Client &leaves = connect(1), &stays = connect(1);
  const std::string id = call(leaves, "CLIENT ID");
  simulation.pause(NodeId(3));
  send(leaves, "PUBSUB CHANNELS\nCLIENT LIST");
  simulation.run_for(milliseconds(20));
  EXPECT_EQ(call(stays, "CLIENT KILL ID " + id), "1");
  EXPECT_EQ(call(stays, "PUBSUB NUMPAT"), "0");
  EXPECT_TRUE(leaves.replies.empty());
}

TEST_F(ThreeNodes, AQuestionOrAnswerThatIsTooLargeIsAnError) {
  const std::string name(node::question_bytes_max, 'c');
  Client& client = connect(1);
  send(client, server::request({"PUBSUB", "CHANNELS", name}));
  EXPECT_THAT(next(client), HasSubstr("ask for less"));
  simulation.poke(NodeId(2), [&] {
    served(2).bytes(served(2).connect("127.0.0.1:99", [](const std::string&, bool) {}),
                    server::request({"PSUBSCRIBE", name}));
  });
  simulation.run_for(milliseconds(50));
  EXPECT_THAT(call(client, "PUBSUB NUMPAT"), HasSubstr("ask for less"));
}

TEST_F(ThreeNodes, AListedClientCanBeKilledFromAnyNode) {
  Client &asker = connect(1), &second = connect(2), &third = connect(3);
  EXPECT_EQ(call(second, "CLIENT ID"), "2");
  EXPECT_EQ(call(third, "CLIENT ID"), "3");
  EXPECT_THAT(call(asker, "CLIENT LIST"),
              AllOf(HasSubstr("id=1 "), HasSubstr("id=2 "), HasSubstr("id=3 ")));
  EXPECT_THAT(call(asker, "CLIENT LIST ID 3"), AllOf(StartsWith("id=3 "), Not(HasSubstr("id=2 "))));
  EXPECT_EQ(call(second, "CLIENT KILL TYPE normal"), "0") << "of its own node";
  EXPECT_EQ(call(asker, "CLIENT KILL ID 2"), "1");
  EXPECT_TRUE(second.closed && !third.closed);
  EXPECT_EQ(call(asker, "CLIENT KILL 127.0.0.1:3"), "OK");
  EXPECT_TRUE(third.closed);
  EXPECT_THAT(call(asker, "CLIENT KILL 127.0.0.1:3"), HasSubstr("No such client"));
}

TEST_F(ThreeNodes, NoReplyHidesTheClientsOfANodeThatDoesNotAnswer) {
  Client &asker = connect(1), &second = connect(2);
  call(asker, "ACL SETUSER ann");
  EXPECT_THAT(call(asker, "MULTI\nCLIENT KILL ID 2\nEXEC"), HasSubstr("send it outside"));
  EXPECT_EQ(call(asker, "CLIENT KILL USER ann"), "0");
  simulation.pause(NodeId(3));
  for (const char* request : {"CLIENT LIST", "CLIENT KILL ID 3", "CLIENT UNBLOCK 3"})
    EXPECT_THAT(call(asker, request), HasSubstr("TRYAGAIN")) << request;
  EXPECT_EQ(call(asker, "CLIENT KILL ID 2"), "1");
  EXPECT_TRUE(second.closed);
  simulation.run_for(seconds(3));
  EXPECT_THAT(call(asker, "CLIENT LIST"), StartsWith("id=1 "));
  EXPECT_EQ(call(asker, "CLIENT KILL ID 3"), "0");
  EXPECT_THAT(call(asker, "CLIENT KILL USER ann"), HasSubstr("may still have clients"));
}

TEST_F(ThreeNodes, AKillIsNotDeniedIfItsAnswerIsLost) {
  Client &asker = connect(1), &target = connect(2);
  const std::string id = call(target, "CLIENT ID");
  simulation.block(NodeId(2), NodeId(1));
  send(asker, "CLIENT KILL ID " + id);
  simulation.run_for(milliseconds(10));
  EXPECT_TRUE(target.closed);
  simulation.crash(NodeId(2), {sim::CrashKind::process});
  simulation.unblock(NodeId(2), NodeId(1));
  EXPECT_THAT(next(asker), HasSubstr("TRYAGAIN"));
}

TEST_F(ThreeNodes, UnblockAnswersOneOnlyIfTheClientGetsNoElement) {
  Client &waiter = connect(2), &pusher = connect(1);
  for (const uint64_t node : {2, 3}) {
    Client& asker = connect(node);
    for (int64_t lead_us = 0; lead_us < 100'000; lead_us = lead_us * 2 + 50) {
      call(pusher, "DEL l");
      send(waiter, "BLPOP l 0");
      simulation.run_for(milliseconds(100));
      send(pusher, "RPUSH l a");
      simulation.run_for(microseconds(lead_us));
      const std::string reply = call(asker, "CLIENT UNBLOCK 2");
      EXPECT_EQ(next(waiter) == "[l, a]" ? "0" : "1", reply) << lead_us;
      next(pusher);
    }
  }
  send(waiter, "BLPOP other 0");
  simulation.run_for(milliseconds(100));
  simulation.partition({NodeId(2)});
  Client& asker = connect(2);
  send(asker, "CLIENT UNBLOCK 2");
  simulation.run_for(seconds(4));
  EXPECT_THAT(next(asker), HasSubstr("may still be unblocked"));
}

TEST_F(ThreeNodes, NoDeadlineIsLostJustAfterTheClocksAreCorrected) {
  Client& client = connect(2);
  for (const uint64_t id : {1, 2, 3}) simulation.step_wall_clock(NodeId(id), seconds(86'400));
  simulation.run_for(seconds(3));
  call(client, "SET k v");
  for (const uint64_t id : {2, 3}) simulation.step_wall_clock(NodeId(id), seconds(-86'400));
  const int64_t end_ms = node(2).now().wall.ms + 3'600'000;
  EXPECT_THAT(call(client, fmt::format("SET k v PXAT {}", end_ms)), HasSubstr("log time is ahead"));
}

TEST_F(ThreeNodes, WaitCountsOnlyNodesThatHaveWritten) {
  Client& client = connect(2);
  EXPECT_EQ(call(client, "SET k 1\nWAIT 2 0"), "2");
  simulation.stall_disk(NodeId(3));
  EXPECT_EQ(call(client, "SET k 2\nWAIT 2 250"), "1");
  EXPECT_NEAR(took.seconds(), 0.25, 0.02);
  EXPECT_EQ(call(client, "WAITAOF 1 2 250"), "[1, 1]");
  EXPECT_EQ(call(client, "MULTI\nWAIT 2 0\nEXEC"), "[1]");
  EXPECT_EQ(call(client, "WAIT 2 0"), "nothing");
  simulation.crash(NodeId(3));
  simulation.resume_disk(NodeId(3));
  simulation.start(NodeId(3));
  EXPECT_EQ(next(client), "2");
}

TEST_F(ThreeNodes, WaitCanBeEndedFromAnotherNode) {
  Client& client = connect(2);
  for (const auto& [how, reply] : {std::pair("TIMEOUT", "2"), std::pair("ERROR", "UNBLOCKED")}) {
    EXPECT_EQ(call(client, "WAIT 3 0"), "nothing");
    EXPECT_THAT(call(connect(2), "INFO clients"), HasSubstr("blocked_clients:1"));
    EXPECT_EQ(call(connect(3), fmt::format("CLIENT UNBLOCK 2 {}", how)), "1");
    EXPECT_THAT(next(client), HasSubstr(reply));
  }
}

class ThreeNodesThatSync : public ThreeUnstartedNodes,
                           public testing::WithParamInterface<store::FsyncMode> {
 protected:
  bool survives_loss_of_power(uint64_t id, std::string_view text) {
    simulation.crash(NodeId(id), {.survival = sim::Survival::none});
    sim::SimDisk& disk = simulation.disk(NodeId(id));
    const auto files = disk.list().value();
    return std::any_of(files.begin(), files.end(), [&](const world::FileInfo& file) {
      return disk.load(file.name).value().view().find(text) != text.npos;
    });
  }
};

TEST_P(ThreeNodesThatSync, WhatWaitaofHasCountedSurvivesALossOfPower) {
  options.log.fsync = GetParam();
  start();
  const std::string value(20'000, 'v');
  EXPECT_EQ(call(connect(2), "SET k " + value + "\nWAITAOF 1 2 0"), "[1, 2]");
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_TRUE(survives_loss_of_power(id, value)) << id;
}

INSTANTIATE_TEST_SUITE_P(Modes, ThreeNodesThatSync,
                         testing::Values(store::FsyncMode::always, store::FsyncMode::interval,
                                         store::FsyncMode::never));

TEST_F(ThreeUnstartedNodes, WrittenIsNotSynced) {
  options.log.fsync = store::FsyncMode::never;
  start();
  EXPECT_EQ(call(connect(2), "SET k v\nWAIT 2 0\nWAITAOF 0 0 0"), "[0, 0]");
  EXPECT_EQ(call(connect(2), "WAITAOF 1 0 0"), "[1, 0]");
}

TEST_F(ThreeNodes, AFailoverIsAskedOfAnyNodeAndAnnounced) {
  Client &events = connect(2), &everything = connect(2), &notified = connect(1),
         &client = connect(2);
  call(events, "SUBSCRIBE +switch-master");
  call(everything, "PSUBSCRIBE *");
  EXPECT_THAT(call(notified, "CLIENT MAINT_NOTIFICATIONS ON"), HasSubstr("RESP3"));
  EXPECT_EQ(call(notified, "HELLO 3\nCLIENT MAINT_NOTIFICATIONS ON"), "OK");
  EXPECT_THAT(call(client, "FAILOVER TO n1 7379"), HasSubstr("not a replica"));
  EXPECT_EQ(call(client, "FAILOVER TO n3 7379"), "OK");
  EXPECT_EQ(next(events), "[message, +switch-master, mymaster n1 7379 n3 7379]");
  EXPECT_THAT(next(notified), StartsWith("push[FAILING_OVER, "));
  EXPECT_THAT(next(notified), StartsWith("push[FAILED_OVER, "));
  EXPECT_THAT(call(client, "CLUSTER SLOTS"), StartsWith("[[0, 16383, [n3, 7379, "));
  EXPECT_EQ(call(notified, "RESET"), "RESET");
  EXPECT_EQ(call(client, "SENTINEL FAILOVER mymaster"), "OK");
  EXPECT_THAT(next(events), HasSubstr("mymaster n3 7379 n"));
  EXPECT_EQ(next(everything), "nothing");
  EXPECT_TRUE(notified.replies.empty());
}

TEST_F(ThreeNodes, WhoAsksDuringAnElectionGetsItsResult) {
  Client& client = connect(2);
  Client& earlier = connect(2);
  call(earlier, "SUBSCRIBE +switch-master");
  simulation.crash(NodeId(1));
  ASSERT_TRUE(simulation.run_until([&] { return leader_at(2) == 0; }, seconds(5)));
  const std::string address = call(client, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster");
  EXPECT_EQ(address, fmt::format("[n{}, 7379]", leader_at(2)));
  Client& later = connect(2);
  call(later, "SUBSCRIBE +switch-master");
  EXPECT_THAT(next(earlier), HasSubstr("mymaster n1"));
  EXPECT_GT(took, milliseconds(400));
  EXPECT_EQ(next(later), "nothing");
  EXPECT_THAT(call(client, "CLUSTER NODES"), HasSubstr("n1:7379@7579 slave,fail "));
  EXPECT_THAT(call(client, "CLUSTER SLOTS"), Not(HasSubstr("n1")));
}

TEST_F(ThreeNodes, APauseHoldsForANodeThatHasNotHeardOfIt) {
  Client &admin = connect(1), &held = connect(2);
  simulation.crash(NodeId(3));
  EXPECT_EQ(call(admin, "CLIENT PAUSE 60000 WRITE"), "OK");
  send(held, "INCR n");
  simulation.start(NodeId(3));
  Client& early = connect(3);
  EXPECT_THAT(call(early, "INCR n"), HasSubstr("CLIENT PAUSE"));
  simulation.crash(NodeId(1));
  simulation.run_for(seconds(3));
  EXPECT_EQ(call(early, "GET n"), "nil");
  EXPECT_EQ(call(early, "CLIENT UNPAUSE"), "OK");
  EXPECT_EQ(next(held), "1");
}

TEST_F(ThreeUnstartedNodes, APauseIsRefusedWhileANodeIsOfAnOlderVersion) {
  options.replica.feature_level = first_level_of(Feature::cluster_pauses) - 1;
  restart_empty(3);
  elect_first();
  EXPECT_THAT(call(connect(1), "CLIENT PAUSE 60000 WRITE"),
              HasSubstr("all nodes run this version"));
}

TEST_F(ThreeNodes, ANodeThatIsCutOffNamesNoPrimary) {
  Client& client = connect(1);
  simulation.partition({NodeId(1)});
  simulation.run_for(seconds(2));
  EXPECT_EQ(call(client, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"), "nil");
  EXPECT_THAT(call(client, "SENTINEL MASTERS"), HasSubstr("s_down,master"));
  EXPECT_THAT(call(client, "CLUSTER SLOTS"), HasSubstr("CLUSTERDOWN"));
  EXPECT_THAT(call(client, "CLUSTER INFO"), HasSubstr("cluster_state:fail"));
}

TEST_F(ThreeUnstartedNodes, ANewClusterHasAllCommandsThoughItsLeaderHasNotHeardAllNodes) {
  ASSERT_TRUE(simulation.run_until([&] { return replica(1) && replica(2); }, seconds(5)));
  ASSERT_EQ(leader_at(1), 0u);
  crash_all();
  for (uint64_t id : {1, 2}) simulation.start(NodeId(id));
  Client &writer = connect(1), &reader = connect(2);
  send(reader, "ZCARD none");
  EXPECT_EQ(call(writer, "SPUBLISH c m"), "0");
  EXPECT_EQ(next(reader), "0");
}

}  // namespace
}  // namespace coterie::trial
