// Tests of the roster, and of whole nodes whose cluster changes its members.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/members_test_util.h"
#include "coterie/server/node/group/roster_file.h"

namespace coterie::node::testing {
namespace {

TEST(Roster, StaysSmallAndForgetsNoRemoval) {
  Roster roster{.cluster = {}, .version = 1, .seats = {{NodeId(1)}}};
  for (uint64_t id = 2; id <= 5'000; ++id) {
    ++roster.version;
    roster.add({NodeId(id)});
    ++roster.version;
    roster.remove(NodeId(id));
  }
  EXPECT_LT(encode_roster(roster).size(), 1'000u);
  EXPECT_TRUE(is_well_formed(roster));
  for (uint64_t id = 2; id <= 5'000; ++id) ASSERT_TRUE(roster.bars(NodeId(id), 0)) << id;
  EXPECT_FALSE(roster.bars(NodeId(1), 0));
  EXPECT_FALSE(roster.was_removed(NodeId(5'001)));
  EXPECT_TRUE(an_old_roster_does_not_bar_a_new_node());
}

TEST(Roster, TakesOnlyAddressesThatCanBeDialled) {
  for (const char* good : {"10.0.0.1:7579", "[::1]:1", "node-1.example:65535"})
    EXPECT_TRUE(check_peer_address(good)) << good;
  for (const char* bad : {"", "node", ":1", "a:", "a:0", "a:65536", "a:-1", "::1:7579", "a b:1",
                          "0.0.0.0:1", "[::]:1", "redis://a:1", "a\r\nb:1"})
    EXPECT_FALSE(check_peer_address(bad)) << bad;
}

TEST(Members, ANodeRemovedWhileDownStaysOut) {
  EXPECT_TRUE(a_node_removed_while_down_stays_out(1));
}
TEST(Members, AnIdReturnsWithoutItsOldData) { EXPECT_TRUE(an_id_returns_without_its_old_data(1)); }
TEST(Members, AnUncommittedRemovalStopsNobody) {
  EXPECT_TRUE(an_uncommitted_removal_stops_nobody(1));
}
// Its own removal of a node is not committed, and its successor has given that version to another roster.
TEST(Members, AReplacedLeaderSurvivesAnotherRosterOfItsVersion) {
  NodeCluster cluster(in_service());
  const uint64_t leader = cluster.leader(), needed = leader % 3 + 1, stays = needed % 3 + 1;
  ASSERT_EQ(cluster.ask(leader, addition(4)), ":1\r\n");
  cluster.simulation.run_for(seconds(2));
  Roster other = cluster.control(leader).roster();
  ++other.version;
  other.find(NodeId(stays))->stated.clear();
  const raft::Raft& raft = cluster.replica(leader)->raft();
  cluster.simulation.stall_disk(NodeId(needed));
  cluster.post(leader, removal(stays));
  ASSERT_TRUE(cluster.run_until([&] { return raft.membership().voters() == 2; }));
  tell_roster(cluster, needed, leader, other);
  cluster.simulation.run_for(seconds(1));
  ASSERT_TRUE(cluster.simulation.running(NodeId(leader)));
  EXPECT_TRUE(cluster.control(leader).roster() == other);
}

// The leader refuses while the other follower is down, and accepts a copy that comes after its return.
TEST(Members, AChangeThatHappensIsNotAnsweredAsRefused) {
  NodeCluster cluster(in_service());
  const uint64_t leader = cluster.leader(), asked = leader % 3 + 1, other = asked % 3 + 1;
  sim::LinkOptions slow;
  slow.delay = sim::Delay::uniform(milliseconds(150), milliseconds(151));
  cluster.simulation.link(NodeId(asked), NodeId(leader)).set_options(slow);
  cluster.simulation.crash(NodeId(other));
  cluster.simulation.run_for(seconds(2));
  EXPECT_THAT(cluster.ask(asked, removal(asked)), ::testing::StartsWith("-ERR"));
  cluster.simulation.run_for(seconds(1));
  cluster.simulation.after(milliseconds(155), [&] { cluster.simulation.start(NodeId(other)); });
  EXPECT_EQ(cluster.ask(asked, removal(asked)), ":1\r\n");
  EXPECT_TRUE(exits_as_removed(cluster, asked));
}

TEST(Members, OppositeRequestsTakeEffectOnceEach) {
  NodeCluster cluster(in_service());
  const uint64_t leader = cluster.leader();
  ASSERT_EQ(cluster.ask(leader, addition(4)), ":1\r\n");
  cluster.simulation.run_for(seconds(1));
  const uint64_t before = cluster.control(leader).roster().version;
  cluster.post(leader, removal(4));
  cluster.simulation.run_for(milliseconds(12));
  EXPECT_EQ(cluster.ask(leader, addition(4)), ":1\r\n");
  EXPECT_EQ(cluster.control(leader).roster().version, before + 2);
}

TEST(Members, ALeaderThatIsCutOffDoesNotSayThatNothingIsToBeDone) {
  NodeCluster cluster(in_service());
  const uint64_t leader = cluster.leader();
  ASSERT_EQ(cluster.ask(leader, addition(4)), ":1\r\n");
  EXPECT_EQ(cluster.ask(leader, addition(4)), ":0\r\n");
  cluster.simulation.partition({NodeId(leader)});
  EXPECT_THAT(cluster.ask(leader, addition(4)), ::testing::HasSubstr("no majority"));
}

TEST(Members, OnlyAMajorityMakesALoneNodeYield) {
  EXPECT_TRUE(only_a_majority_makes_a_lone_node_yield(1));
}
TEST(Members, ALessProtectedNodeGetsNoData) { EXPECT_TRUE(a_less_protected_node_gets_no_data(1)); }

TEST(Members, ALateRequestUndoesNothing) { EXPECT_TRUE(a_late_request_undoes_nothing(1)); }

TEST(Members, MayBeMoreThanSixteen) {
  NodeCluster cluster(in_service());
  for (uint64_t id = 4; id <= 17; ++id) ASSERT_EQ(cluster.ask(1, addition(id)), ":1\r\n");
}

TEST(Members, AClusterThatNeverChangesWritesNoRoster) {
  NodeCluster cluster(in_service());
  cluster.simulation.run_for(seconds(3));
  EXPECT_EQ(cluster.replica(1)->raft().membership().context, "");
  EXPECT_FALSE(files_of(cluster.disk(1)).contains(std::string(roster_file)));
}

TEST(Members, ANodeThatWasAwayFindsPeersThatItHasNeverMet) {
  NodeCluster cluster(in_service());
  cluster.simulation.crash(NodeId(3));
  cluster.simulation.run_for(seconds(2));
  for (const uint64_t id : {4u, 5u}) {
    ASSERT_EQ(cluster.ask(1, addition(id)), ":1\r\n");
    cluster.add(id);
    ASSERT_TRUE(cluster.comes_to_vote(id));
  }
  cluster.fill(4, 40);  // so that it needs a snapshot
  for (const uint64_t id : {1u, 2u}) {
    ASSERT_EQ(cluster.ask(4, removal(id)), ":1\r\n");
    ASSERT_TRUE(exits_as_removed(cluster, id));
  }
  cluster.simulation.start(NodeId(3));
  EXPECT_TRUE(cluster.set(3, "key", "back"));
  EXPECT_EQ(cluster.control(3).status().members.size(), 3u);
}

TEST(Members, ARemovedNodeAnswersWhatItHasBegunAndRefusesTheRest) {
  NodeCluster cluster(in_service());
  const uint64_t leaving = cluster.leader(), stays = leaving % 3 + 1;
  cluster.post(leaving, removal(leaving));
  int64_t acknowledged = 0;
  while (!cluster.control(leaving).removed()) {
    const std::string reply = cluster.ask(leaving, {"incr", "count"});
    if (reply.starts_with("-CLUSTERDOWN not executed: this node was removed")) break;
    ASSERT_EQ(reply, ":" + std::to_string(++acknowledged) + "\r\n");
  }
  EXPECT_TRUE(exits_as_removed(cluster, leaving));
  EXPECT_EQ(cluster.ask(stays, {"incr", "count"}), ":" + std::to_string(acknowledged + 1) + "\r\n");
}

TEST(Members, ARemovedNodeAnswersTheReadsThatItHasTaken) {
  NodeCluster cluster(in_service());
  const uint64_t leaving = cluster.leader() % 3 + 1;
  TestNode& node = *cluster.at(leaving);
  const ControlGroup& control = cluster.control(leaving);
  std::vector<Ticket> tickets;
  cluster.post(cluster.leader(), removal(leaving));
  while (!control.removed()) {
    cluster.simulation.poke(NodeId(leaving), [&] {
      if (!control.removed()) tickets.push_back(node.read({"get", "key"}));
    });
    const Instant next = cluster.simulation.now() + microseconds(100);
    cluster.run_until([&] { return control.removed() || cluster.simulation.now() >= next; });
  }
  ASSERT_FALSE(tickets.empty());
  ASSERT_TRUE(cluster.run_until([&] { return node.replies.contains(tickets.back()); }, seconds(1)));
  for (const Ticket ticket : tickets) EXPECT_EQ(node.replies[ticket], "$5\r\nvalue\r\n");
}

TEST(Members, ALeavingNodeAcceptsNoWriteThatItMayLose) {
  for (uint64_t seed = 1; seed <= 5; ++seed)
    EXPECT_TRUE(a_leaving_node_accepts_no_write_that_it_may_lose(seed)) << seed;
}

TEST(Members, ANodeThatDoesNotAnswerItsNoticeIsRemoved) {
  NodeCluster cluster(in_service());
  cluster.simulation.run_for(seconds(1));
  const uint64_t leader = cluster.leader(), leaving = leader % 3 + 1;
  cluster.simulation.pause(NodeId(leaving));
  const Instant began = cluster.simulation.now();
  EXPECT_EQ(cluster.ask(leader, removal(leaving)), ":1\r\n");
  EXPECT_LT(cluster.simulation.now() - began, seconds(1));
}

TEST(Members, ANodeAcceptsEventualAgainIfNoRemovalFollowsItsNotice) {
  NodeCluster cluster(in_service());
  cluster.simulation.run_for(seconds(1));
  const uint64_t leader = cluster.leader(), stays = leader % 3 + 1;
  cluster.post(leader, removal(stays));
  cluster.simulation.run_for(milliseconds(10));
  cluster.simulation.crash(NodeId(leader));
  for (const std::string_view start : {"-TRYAGAIN", "$"}) {
    const auto answer = cluster.send(stays, count_eventually);
    cluster.simulation.run_for(seconds(6));
    EXPECT_EQ(answer().substr(0, start.size()), start);
  }
}

TEST(Members, ARemovedNodeDeliversTheWritesOfEventualThatItHasAcknowledged) {
  for (uint64_t leaving = 1; leaving <= 3; ++leaving) {
    NodeCluster cluster(in_service());
    const uint64_t stays = leaving % 3 + 1;
    cluster.at(leaving)->replies.clear();
    cluster.post(stays, removal(leaving));
    int64_t acknowledged = 0;
    const auto has_left = [&] {
      if (!cluster.simulation.running(NodeId(leaving))) return true;
      for (const auto& [ticket, reply] : std::exchange(cluster.at(leaving)->replies, {}))
        acknowledged += reply.starts_with("$") ? 1 : 0;
      return false;
    };
    for (int sent = 0; sent < 20; ++sent) {
      cluster.post(leaving, count_eventually);
      cluster.run_until(has_left, microseconds(100));
    }
    ASSERT_TRUE(cluster.run_until(has_left));
    ASSERT_GT(acknowledged, 0);
    EXPECT_EQ(cluster.ask(stays, {"incr", "count"}),
              ":" + std::to_string(acknowledged + 1) + "\r\n");
  }
}

TEST(Members, ANodeThatHasJustStartedAsksBeforeItAcceptsEventual) {
  NodeCluster cluster(in_service());
  cluster.simulation.partition({NodeId(3)});
  cluster.restart(3);
  cluster.simulation.run_for(seconds(1));
  EXPECT_THAT(cluster.ask(3, count_eventually), ::testing::StartsWith("-LOADING not stored"));
  cluster.simulation.run_for(seconds(2));
  EXPECT_THAT(cluster.ask(3, count_eventually), ::testing::StartsWith("$"));
}

TEST(Members, AFullDiskDelaysOnlyTheFile) {
  NodeCluster cluster(in_service());
  const uint64_t full = cluster.leader() % 3 + 1;
  cluster.fill_disk(full);
  EXPECT_EQ(cluster.ask(cluster.leader(), addition(4)), ":1\r\n");
  cluster.simulation.run_for(seconds(3));
  EXPECT_FALSE(files_of(cluster.disk(full)).contains(std::string(roster_file)));
  cluster.disk(full).set_capacity(sim::DiskOptions().capacity_bytes);
  cluster.simulation.run_for(seconds(3));
  EXPECT_TRUE(files_of(cluster.disk(full)).contains(std::string(roster_file)));
}

TEST(Members, NothingChangesWithoutAMajority) {
  NodeCluster cluster(in_service());
  cluster.simulation.crash(NodeId(2));
  cluster.simulation.crash(NodeId(3));
  cluster.simulation.run_for(seconds(2));
  EXPECT_THAT(cluster.ask(1, removal(3)),
              ::testing::StartsWith("-CLUSTERDOWN not executed: no majority"));
}

}  // namespace
}  // namespace coterie::node::testing
