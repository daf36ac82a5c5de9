// The rules of membership_change.cc, one by one. raft_seeds_test.cc tries them under faults.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/codec.h"
#include "coterie/server/raft/lone_machine.h"
#include "coterie/tools/raft_cluster/raft_cluster.h"

namespace coterie::raft {
namespace {

// The forms of the releases.
struct ReleasedMember {
  NodeId node;
  ReplicaId replica;
  bool voter = true;
};
struct ReleasedMembership {
  std::vector<ReleasedMember> members;
};
struct ReleasedVoteReply {
  bool pre_vote = false;
  bool granted = false;
};

TEST(MembershipWireForm, IsTheReleasedOneUntilANewFieldIsUsed) {
  Membership members = with_learner(2, 2);
  const ReleasedMembership released{
      {{NodeId(1), replica_of(1), true}, {NodeId(2), replica_of(2), false}}};
  EXPECT_EQ(to_wire(members).view(), to_wire(released).view());
  EXPECT_EQ(to_wire(Membership()).view(), to_wire(ReleasedMembership()).view());
  EXPECT_EQ(to_wire(VoteReply()).view(), to_wire(ReleasedVoteReply()).view());

  members.context = "addresses";  // behind a field that is still empty
  EXPECT_EQ(from_wire<Membership>(to_wire(members)).value(), members);
  members.members[1].read_replica = true;
  members.removed.push_back({NodeId(3), replica_of(3)});
  EXPECT_EQ(from_wire<Membership>(to_wire(members)).value(), members);
  EXPECT_EQ(from_wire<ReleasedMembership>(to_wire(members)).value().members.size(), 2U);
}

class MemberChanges : public ::testing::Test {
 protected:
  using Kind = MembershipChange::Kind;
  using Outcome = ChangeResult::Outcome;

  void TearDown() override { EXPECT_FALSE(cluster->failure()) << cluster->failure()->message; }

  void found(size_t members, size_t spares = 0) {
    ClusterOptions options;
    options.nodes = members + spares;
    options.spares = spares;
    options.keep_notes = true;
    cluster.emplace(options);
    settle();
  }
  void settle() { cluster->run_for(seconds(2)); }
  const Raft& leader() { return cluster->machine(cluster->leader()); }
  // The n-th node behind the leader.
  NodeId other(uint64_t n) {
    return NodeId(1 + (cluster->leader().value - 1 + n) % cluster->nodes().size());
  }
  ChangeResult ask(Kind kind, NodeId node) {
    return cluster->change(cluster->leader(), {kind, node});
  }
  // As an owner does it: it asks again until the change is committed.
  void make(Kind kind, NodeId node) {
    const auto done = [&] {
      return cluster->leader() && ask(kind, node).outcome == Outcome::unchanged;
    };
    ASSERT_TRUE(cluster->run_until(done, seconds(5)));
  }
  bool is_served(NodeId node) {
    const uint64_t read = cluster->read(node);
    cluster->run_for(milliseconds(100));
    return cluster->granted(read) && cluster->granted(read)->granted;
  }
  static void expect(const ChangeResult& verdict, Outcome outcome, const std::string& reason) {
    EXPECT_EQ(verdict.outcome, outcome) << verdict.reason;
    EXPECT_THAT(verdict.reason, ::testing::HasSubstr(reason));
  }

  std::optional<RaftCluster> cluster;
};

TEST_F(MemberChanges, AStandbyHasNoVoteUntilItIsPromoted) {
  found(4);
  const NodeId standby = other(1);
  expect(ask(Kind::demote, cluster->leader()), Outcome::refused, "leads");
  make(Kind::demote, standby);
  settle();
  EXPECT_FALSE(cluster->machine(standby).may_vote());
  EXPECT_TRUE(is_served(standby));
  make(Kind::promote, standby);
  EXPECT_EQ(leader().membership().voters(), 4U);
}

TEST_F(MemberChanges, ADemotionThatIsLostWithItsLeaderBlocksNoElection) {
  found(4);
  const NodeId first = cluster->leader();
  for (const uint64_t n : {2, 3}) cluster->block(first, other(n), true);
  ASSERT_EQ(ask(Kind::demote, other(1)).outcome, Outcome::accepted);
  cluster->run_for(milliseconds(50));
  cluster->crash(first);
  settle();
  EXPECT_TRUE(cluster->leader());
}

TEST_F(MemberChanges, GrowFromOneToFiveAndShrinkToAnotherOne) {
  found(1, 4);
  for (uint64_t node = 2; node <= 5; ++node) {
    make(Kind::add_learner, NodeId(node));
    settle();
    EXPECT_EQ(leader().membership().voters(), node);
  }
  for (uint64_t node = 1; node <= 4; ++node) make(Kind::remove, NodeId(node));
  settle();
  ASSERT_EQ(cluster->leader(), NodeId(5));
  EXPECT_EQ(leader().membership().members.size(), 1U);
  EXPECT_TRUE(leader().progress().empty());
  for (uint64_t node = 1; node <= 4; ++node) {
    EXPECT_TRUE(cluster->machine(NodeId(node)).removed()) << node;
    EXPECT_FALSE(is_served(NodeId(node))) << node;
  }
  expect(ask(Kind::remove, NodeId(5)), Outcome::refused, "node 5 is the last voter");
}

TEST_F(MemberChanges, TakeTurns) {
  found(5);
  expect(cluster->change(other(1), {Kind::remove, other(2)}), Outcome::not_leader,
         "not the leader");
  EXPECT_EQ(ask(Kind::remove, other(1)).outcome, Outcome::accepted);
  expect(ask(Kind::remove, other(2)), Outcome::wait, "an earlier change");
  const NodeId next = other(2);
  settle();
  cluster->transfer(cluster->leader(), next);
  ASSERT_TRUE(cluster->run_until([&] { return cluster->leader() == next; }, seconds(1)));
  expect(ask(Kind::remove, other(1)), Outcome::wait, "the leader is new");
}

TEST_F(MemberChanges, AreRefusedIfTheMajorityWouldBeLost) {
  found(3);
  cluster->crash(other(1));
  settle();
  const uint64_t before = leader().digest();
  expect(leader().check_change({Kind::remove, other(2)}, {cluster->now(), {}}), Outcome::refused,
         "2 of the 2 voters would be needed, but node " + std::to_string(other(1).value) +
             " is not reachable");
  expect(ask(Kind::remove, cluster->leader()), Outcome::refused, "the majority would be lost");
  EXPECT_EQ(leader().digest(), before);
  EXPECT_EQ(ask(Kind::remove, other(1)).outcome, Outcome::accepted);
}

TEST_F(MemberChanges, RemoveTheLeaderWithoutAnElectionTimeout) {
  found(3);
  const NodeId first = cluster->leader();
  const Instant begun = cluster->now();
  make(Kind::remove, first);
  EXPECT_LT(cluster->now() - begun, Options().heartbeat_interval);
  EXPECT_NE(cluster->leader(), first);
}

TEST_F(MemberChanges, LeaveAFormerMajorityWithoutALeader) {
  found(3);
  const NodeId a = other(1), b = other(2), last = cluster->leader();
  cluster->crash(a);
  make(Kind::remove, a);
  cluster->partition({{a, b}, {last}});
  make(Kind::remove, b);
  cluster->restart(a);
  const Term term = leader().term();
  cluster->run_for(seconds(5));
  for (NodeId node : {a, b}) {
    EXPECT_EQ(cluster->machine(node).term(), term);
    EXPECT_FALSE(is_served(node));
  }
  cluster->heal();
  settle();
  EXPECT_TRUE(cluster->machine(a).removed() && cluster->machine(b).removed());
  EXPECT_EQ(leader().term(), term);
  expect(cluster->change(last, {Kind::add_learner, a, cluster->replica(a)}), Outcome::refused,
         "cannot come back with its old data");
}

TEST_F(MemberChanges, KeepAReadReplicaFromVotingUntilItIsPromoted) {
  found(1, 1);
  const NodeId reader(2);
  cluster->change(NodeId(1), {Kind::add_read_replica, reader, {}, "where they are"});
  settle();
  cluster->compact(NodeId(1), 0);
  cluster->wipe(reader);
  settle();
  EXPECT_EQ(*leader().membership().find(reader),
            (Member{reader, cluster->replica(reader), false, true}));
  EXPECT_EQ(cluster->machine(reader).membership().context, "where they are");
  EXPECT_TRUE(is_served(reader));
  expect(ask(Kind::add_learner, reader), Outcome::refused, "is a read replica");
  cluster->crash(reader);
  settle();
  EXPECT_TRUE(is_served(NodeId(1)));
  expect(ask(Kind::promote, reader), Outcome::refused, "node 2 cannot vote yet: it is not reach");
  cluster->restart(reader);
  settle();
  make(Kind::promote, reader);
  EXPECT_EQ(leader().membership().voters(), 2U);
}

TEST_F(MemberChanges, RefuseWhatMakesNoSense) {
  found(1);
  expect(ask(Kind::promote, NodeId(9)), Outcome::refused, "node 9 is not a member");
  expect(ask(Kind::add_learner, NodeId()), Outcome::refused, "0 is not a node id");
  expect(cluster->change(NodeId(1), {Kind::add_learner, NodeId(2), cluster->replica(NodeId(1))}),
         Outcome::refused, "a copy of the data of node 1");
  expect(cluster->change(NodeId(1), {.context = std::string(context_bytes_max + 1, 'x')}),
         Outcome::refused, "more than 65536 bytes");
}

// A leader of one voter, whose changes are committed as soon as they are durable.
ChangeResult change_alone(LoneMachine& lone, MembershipChange::Kind kind, uint64_t node) {
  const ChangeResult verdict =
      lone.raft().change_membership({kind, NodeId(node)}, lone.now(), lone.out);
  lone.turn(Tick{});
  lone.sync();
  return verdict;
}

TEST(KeptPlaces, AreNotTakenByWhatWasAnnouncedBeforeThem) {
  using Kind = MembershipChange::Kind;
  LoneMachine lone({.voters = 1});
  lone.lead();
  change_alone(lone, Kind::add_learner, 2);
  change_alone(lone, Kind::remove, 2);
  lone.turn(PeerReplica{NodeId(2), replica_of(2)});
  lone.raft().change_membership({.kind = Kind::add_learner, .node = NodeId(2), .context = "roster"},
                                lone.now(), lone.out);
  const auto holder = [&] {
    lone.turn(Tick{});
    lone.sync();
    lone.turn(Tick{});
    return lone.raft().membership().find(NodeId(2))->replica;
  };
  EXPECT_FALSE(holder());
  lone.turn(PeerReplica{NodeId(2), replica_of(2)});
  EXPECT_EQ(holder(), replica_of(2));
}

TEST(MemberLimits, BoundTheMembersAndTheRemovedOnes) {
  using Kind = MembershipChange::Kind;
  LoneMachine lone({.voters = 1});
  lone.lead();
  lone.sync();
  for (uint64_t node = 2; node <= members_max; ++node) change_alone(lone, Kind::add_learner, node);
  EXPECT_THAT(change_alone(lone, Kind::add_learner, 999).reason,
              ::testing::HasSubstr("there are 511 members"));
  for (uint64_t node = 2; node <= removed_max + 2; ++node) change_alone(lone, Kind::remove, node);
  EXPECT_EQ(lone->membership().removed.size(), removed_max);
  EXPECT_EQ(lone->membership().removed.front().node, NodeId(3));
}

TEST(LostMembers, AreNotTakenInByTheNextLeader) {
  LoneMachine lone;
  Membership with_reader = voters(3);
  with_reader.members.push_back({NodeId(4), replica_of(4), false, true});
  lone.hear(2, 1, first_append(membership_entry(with_reader)));
  lone.turn(PeerReplica{NodeId(4), replica_of(4)});
  lone.hear(3, 2, append_of(0, 0, {2}));
  lone.sync();
  lone.lead();
  lone.sync();
  lone.accept(2, 2);
  ASSERT_TRUE(lone->committed_in_term());
  EXPECT_EQ(lone->membership(), voters(3));
}

}  // namespace
}  // namespace coterie::raft
