// Tests of the roster, and of whole nodes whose cluster changes its members.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/members_test_util.h"
#include "coterie/server/node/group/roster_file.h"

namespace coterie::node::testing {
namespace {

using MemberAction = MemberChange::Kind;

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
  ChangingCluster cluster(3, 1);
  const uint64_t leader = cluster.leader(), needed = leader % 3 + 1, stays = needed % 3 + 1;
  ASSERT_EQ(cluster.change(leader, MemberAction::add, 4), ":1\r\n");
  cluster.simulation.run_for(seconds(2));
  Roster other = cluster.at(leader)->node()->roster();
  ++other.version;
  other.find(NodeId(stays))->stated.clear();
  const raft::Raft& raft = cluster.replica(leader)->raft();
  cluster.simulation.stall_disk(NodeId(needed));
  cluster.begin(leader, MemberAction::remove, stays);
  ASSERT_TRUE(cluster.run_until([&] { return raft.membership().voters() == 2; }));
  cluster.simulation.poke(NodeId(leader), [&] {
    cluster.at(leader)->on_frame(NodeId(needed), encode_frame(NodeMessage{RosterNotice{other}})[0]);
  });
  cluster.simulation.run_for(seconds(1));
  ASSERT_TRUE(cluster.simulation.running(NodeId(leader)));
  EXPECT_TRUE(cluster.at(leader)->node()->roster() == other);
}

// The leader refuses while the other follower is down, and accepts a copy that comes after its return.
TEST(Members, AChangeThatHappensIsNotAnsweredAsRefused) {
  ChangingCluster cluster(3, 1);
  const uint64_t leader = cluster.leader(), asked = leader % 3 + 1, other = asked % 3 + 1;
  sim::LinkOptions slow;
  slow.delay = sim::Delay::uniform(milliseconds(150), milliseconds(151));
  cluster.simulation.link(NodeId(asked), NodeId(leader)).set_options(slow);
  cluster.simulation.crash(NodeId(other));
  cluster.simulation.run_for(seconds(2));
  EXPECT_THAT(cluster.change(asked, MemberAction::remove, asked), ::testing::StartsWith("-ERR"));
  cluster.simulation.run_for(seconds(1));
  cluster.simulation.after(milliseconds(155), [&] { cluster.simulation.start(NodeId(other)); });
  EXPECT_EQ(cluster.change(asked, MemberAction::remove, asked), ":1\r\n");
  EXPECT_TRUE(cluster.exits_as_removed(asked));
}

TEST(Members, OppositeRequestsTakeEffectOnceEach) {
  ChangingCluster cluster(3, 1);
  const uint64_t leader = cluster.leader();
  ASSERT_EQ(cluster.change(leader, MemberAction::add, 4), ":1\r\n");
  cluster.simulation.run_for(seconds(1));
  const uint64_t before = cluster.at(leader)->node()->roster().version;
  cluster.begin(leader, MemberAction::remove, 4);
  cluster.simulation.run_for(milliseconds(12));
  EXPECT_EQ(cluster.change(leader, MemberAction::add, 4), ":1\r\n");
  EXPECT_EQ(cluster.at(leader)->node()->roster().version, before + 2);
}

TEST(Members, ALeaderThatIsCutOffDoesNotSayThatNothingIsToBeDone) {
  ChangingCluster cluster(3, 1);
  const uint64_t leader = cluster.leader();
  ASSERT_EQ(cluster.change(leader, MemberAction::add, 4), ":1\r\n");
  EXPECT_EQ(cluster.change(leader, MemberAction::add, 4), ":0\r\n");
  cluster.simulation.partition({NodeId(leader)});
  EXPECT_THAT(cluster.change(leader, MemberAction::add, 4), ::testing::HasSubstr("no majority"));
}

TEST(Members, OnlyAMajorityMakesALoneNodeYield) {
  EXPECT_TRUE(only_a_majority_makes_a_lone_node_yield(1));
}
TEST(Members, ALessProtectedNodeGetsNoData) { EXPECT_TRUE(a_less_protected_node_gets_no_data(1)); }

TEST(Members, ALateRequestUndoesNothing) { EXPECT_TRUE(a_late_request_undoes_nothing(1)); }

TEST(Members, MayBeMoreThanSixteen) {
  ChangingCluster cluster(3, 1);
  for (uint64_t id = 4; id <= 17; ++id)
    ASSERT_EQ(cluster.change(1, MemberAction::add, id), ":1\r\n");
}

TEST(Members, AClusterThatNeverChangesWritesNoRoster) {
  ChangingCluster cluster(3, 1);
  cluster.simulation.run_for(seconds(3));
  EXPECT_EQ(cluster.replica(1)->raft().membership().context, "");
  EXPECT_FALSE(files_of(cluster.disk(1)).contains(std::string(roster_file)));
}

TEST(Members, ANodeThatWasAwayFindsPeersThatItHasNeverMet) {
  ChangingCluster cluster(3, 1);
  cluster.simulation.crash(NodeId(3));
  cluster.simulation.run_for(seconds(2));
  for (const uint64_t id : {4u, 5u}) {
    ASSERT_EQ(cluster.change(1, MemberAction::add, id), ":1\r\n");
    cluster.start_new(id);
    ASSERT_TRUE(cluster.comes_to_vote(id));
  }
  cluster.fill(4, 40);  // so that it needs a snapshot
  for (const uint64_t id : {1u, 2u}) {
    ASSERT_EQ(cluster.change(4, MemberAction::remove, id), ":1\r\n");
    ASSERT_TRUE(cluster.exits_as_removed(id));
  }
  cluster.simulation.start(NodeId(3));
  EXPECT_TRUE(cluster.set(3, "key", "back"));
  EXPECT_EQ(cluster.at(3)->node()->status().members.size(), 3u);
}

TEST(Members, ARemovedNodeAnswersWhatItHasBegunAndRefusesTheRest) {
  ChangingCluster cluster(3, 1);
  const uint64_t leaving = cluster.leader(), stays = leaving % 3 + 1;
  cluster.begin(leaving, MemberAction::remove, leaving);
  int64_t acknowledged = 0;
  while (!cluster.at(leaving)->node()->removed()) {
    const std::string reply = cluster.ask(leaving, "incr", {"count"}).value_or("no answer");
    if (reply.starts_with("-CLUSTERDOWN not executed: this node was removed")) break;
    ASSERT_EQ(reply, ":" + std::to_string(++acknowledged) + "\r\n");
  }
  EXPECT_TRUE(cluster.exits_as_removed(leaving));
  EXPECT_EQ(cluster.ask(stays, "incr", {"count"}), ":" + std::to_string(acknowledged + 1) + "\r\n");
}

TEST(Members, ARemovedNodeAnswersTheReadsThatItHasTaken) {
  ChangingCluster cluster(3, 1);
  const uint64_t leaving = cluster.leader() % 3 + 1;
  TestNode& node = *cluster.at(leaving);
  std::vector<Ticket> tickets;
  cluster.begin(cluster.leader(), MemberAction::remove, leaving);
  while (!node.node()->removed()) {
    cluster.simulation.poke(NodeId(leaving), [&] {
      const std::string_view key = "key";
      if (!node.node()->removed())
        tickets.push_back(node.node()->read(*state::find_command("get"), 0, {&key, 1}, false));
    });
    const Instant next = cluster.simulation.now() + microseconds(100);
    cluster.run_until([&] { return node.node()->removed() || cluster.simulation.now() >= next; });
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
  ChangingCluster cluster(3, 1);
  cluster.simulation.run_for(seconds(1));
  const uint64_t leader = cluster.leader(), leaving = leader % 3 + 1;
  cluster.simulation.pause(NodeId(leaving));
  const Instant began = cluster.simulation.now();
  EXPECT_EQ(cluster.change(leader, MemberAction::remove, leaving), ":1\r\n");
  EXPECT_LT(cluster.simulation.now() - began, seconds(1));
}

TEST(Members, ANodeAcceptsEventualAgainIfNoRemovalFollowsItsNotice) {
  ChangingCluster cluster(3, 1);
  cluster.simulation.run_for(seconds(1));
  const uint64_t leader = cluster.leader(), stays = leader % 3 + 1;
  cluster.begin(leader, MemberAction::remove, stays);
  cluster.simulation.run_for(milliseconds(10));
  cluster.simulation.crash(NodeId(leader));
  for (const std::string_view start : {"-TRYAGAIN", "$"}) {
    cluster.at(stays)->replies.clear();
    count_eventually(cluster, stays);
    cluster.simulation.run_for(seconds(6));
    ASSERT_EQ(cluster.at(stays)->replies.size(), 1u);
    EXPECT_EQ(cluster.at(stays)->replies.begin()->second.substr(0, start.size()), start);
  }
}

TEST(Members, ARemovedNodeDeliversTheWritesOfEventualThatItHasAcknowledged) {
  for (uint64_t leaving = 1; leaving <= 3; ++leaving) {
    ChangingCluster cluster(3, 1);
    const uint64_t stays = leaving % 3 + 1;
    cluster.at(leaving)->replies.clear();
    cluster.begin(stays, MemberAction::remove, leaving);
    int64_t acknowledged = 0;
    const auto has_left = [&] {
      if (!cluster.simulation.running(NodeId(leaving))) return true;
      for (const auto& [ticket, reply] : std::exchange(cluster.at(leaving)->replies, {}))
        acknowledged += reply.starts_with("$") ? 1 : 0;
      return false;
    };
    for (int sent = 0; sent < 20; ++sent) {
      count_eventually(cluster, leaving);
      cluster.run_until(has_left, microseconds(100));
    }
    ASSERT_TRUE(cluster.run_until(has_left));
    ASSERT_GT(acknowledged, 0);
    EXPECT_EQ(cluster.ask(stays, "incr", {"count"}),
              ":" + std::to_string(acknowledged + 1) + "\r\n");
  }
}

TEST(Members, ANodeThatHasJustStartedAsksBeforeItAcceptsEventual) {
  ChangingCluster cluster(3, 1);
  cluster.simulation.partition({NodeId(3)});
  cluster.simulation.crash(NodeId(3));
  cluster.simulation.start(NodeId(3));
  const auto reply_after = [&](Duration time) {
    cluster.simulation.run_for(time);
    cluster.at(3)->replies.clear();
    count_eventually(cluster, 3);
    const bool answered = cluster.run_until([&] { return !cluster.at(3)->replies.empty(); });
    return answered ? cluster.at(3)->replies.begin()->second : "no answer";
  };
  EXPECT_THAT(reply_after(seconds(1)), ::testing::StartsWith("-LOADING not stored"));
  EXPECT_THAT(reply_after(seconds(2)), ::testing::StartsWith("$"));
}

TEST(Members, AFullDiskDelaysOnlyTheFile) {
  ChangingCluster cluster(3, 1);
  const uint64_t full = cluster.leader() % 3 + 1;
  cluster.disk(full).set_capacity(cluster.disk(full).used_bytes());
  EXPECT_EQ(cluster.change(cluster.leader(), MemberAction::add, 4), ":1\r\n");
  cluster.simulation.run_for(seconds(3));
  EXPECT_FALSE(files_of(cluster.disk(full)).contains(std::string(roster_file)));
  cluster.disk(full).set_capacity(sim::DiskOptions().capacity_bytes);
  cluster.simulation.run_for(seconds(3));
  EXPECT_TRUE(files_of(cluster.disk(full)).contains(std::string(roster_file)));
}

TEST(Members, NothingChangesWithoutAMajority) {
  ChangingCluster cluster(3, 1);
  cluster.simulation.crash(NodeId(2));
  cluster.simulation.crash(NodeId(3));
  cluster.simulation.run_for(seconds(2));
  EXPECT_THAT(cluster.change(1, MemberAction::remove, 3),
              ::testing::StartsWith("-CLUSTERDOWN not executed: no majority"));
}

}  // namespace
}  // namespace coterie::node::testing
