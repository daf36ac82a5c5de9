// The rules of early commits, on one Raft machine whose peers the test plays.
#include <gtest/gtest.h>

#include "coterie/server/raft/lone_machine.h"

namespace coterie::raft {
namespace {

// It has committed entry 1, and has sent entry 2 but not synced it. Only node 2 is distant.
LoneMachine leader_of(uint64_t count) {
  LoneOptions options;
  options.voters = count;
  LoneMachine leader(options);
  leader.lead();
  leader.sync();
  for (uint64_t node = 2; node <= count; ++node) leader.accept(node, 1);
  leader.raft().allow_early_commits(true);
  leader.raft().set_link(NodeId(2), 0, milliseconds(40));
  leader.propose();
  return leader;
}

std::vector<uint64_t> told_of_sync(const LoneMachine& leader) {
  std::vector<uint64_t> nodes;
  for (const auto& [node, append] : leader.sent<Append>()) {
    if (append.leader_synced) nodes.push_back(node);
  }
  return nodes;
}

Append first_entry(uint64_t term, uint64_t leader_synced) {
  Append append;
  append.entries = {entry_of(Term(term), Index(1)).bytes};
  append.leader_synced = Index(leader_synced);
  return append;
}

TEST(EarlyCommits, ALeaderAnnouncesItsSyncOnceToADistantFollower) {
  LoneMachine leader = leader_of(3);
  EXPECT_TRUE(told_of_sync(leader).empty());
  leader.sync();
  EXPECT_EQ(told_of_sync(leader), std::vector<uint64_t>{2});
  leader.propose();
  EXPECT_TRUE(told_of_sync(leader).empty());
}

TEST(EarlyCommits, NeedAMajorityOfTwoAndNoLeaseHolder) {
  LoneMachine of_four = leader_of(4), lender = leader_of(3);
  lender.raft().set_commit_limit(Index(1));
  for (LoneMachine* leader : {&of_four, &lender}) {
    leader->sync();
    EXPECT_TRUE(told_of_sync(*leader).empty());
  }
}

TEST(EarlyCommits, AFollowerWaitsForItsOwnSync) {
  LoneMachine follower;
  follower.hear(2, 1, first_entry(1, 1));
  EXPECT_EQ(follower->commit(), Index(0));
  follower.sync();
  EXPECT_EQ(follower->commit(), Index(1));
}

TEST(EarlyCommits, AnAnnouncementEndsWithItsTerm) {
  LoneMachine follower;
  follower.hear(2, 1, first_entry(1, 1));
  follower.hear(3, 2, first_entry(2, 0));
  follower.sync();
  EXPECT_EQ(follower->commit(), Index(0));
}

TEST(EarlyCommits, AReadAtTheLeaderWaitsForThem) {
  LoneMachine leader = leader_of(3);
  leader.sync();
  leader.turn(ReadIndex{1});
  leader.hear(3, 1, HeartbeatReply{.round = 2});
  EXPECT_TRUE(leader.out.reads.empty());
  leader.hear(2, 1, HeartbeatReply{.round = 2, .synced = Index(2)});
  EXPECT_TRUE(leader.out.reads.empty());
  leader.accept(3, 2);
  ASSERT_EQ(leader.out.reads.size(), 1u);
  EXPECT_EQ(leader.out.reads[0].index, Index(2));
}

TEST(EarlyCommits, OnlyAFreshAnswerOfAWholeFollowerRulesThemOut) {
  LoneMachine leader = leader_of(3);
  leader.sync();
  leader.turn(ReadIndex{1});
  leader.hear(2, 1, HeartbeatReply{.round = 1, .synced = Index(1)});
  leader.hear(3, 1, HeartbeatReply{.round = 2});
  EXPECT_TRUE(leader.out.reads.empty());
  LoneMachine with_damage = leader;
  with_damage.hear(2, 1, HeartbeatReply{.round = 2, .damaged = true, .synced = Index(1)});
  EXPECT_TRUE(with_damage.out.reads.empty());
  leader.hear(2, 1, HeartbeatReply{.round = 2, .synced = Index(1)});
  ASSERT_EQ(leader.out.reads.size(), 1u);
  EXPECT_EQ(leader.out.reads[0].index, Index(1));
}

TEST(EarlyCommits, AnotherFollowerGetsATentativeReadIndex) {
  LoneMachine leader = leader_of(3);
  leader.sync();
  leader.hear(3, 1, ReadIndexRequest{1});
  const ReadIndexReply reply = leader.sent<ReadIndexReply>().at(0).second;
  EXPECT_EQ(reply.index, Index(2));
  EXPECT_TRUE(reply.tentative);
}

}  // namespace
}  // namespace coterie::raft
