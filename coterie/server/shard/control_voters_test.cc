// The few voters of a sharded control group, and what nodes do without their majority.
#include "coterie/server/node/control/control_voters.h"

#include <gmock/gmock.h>

#include "coterie/base/random.h"
#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/shard/groups/node_groups.h"

namespace coterie::shard::testing {
namespace {

std::set<uint64_t> control_voters_of(NodeCluster& cluster) {
  std::set<uint64_t> voters;
  for (const node::MemberStatus& member : cluster.node(1).status().members) {
    if (member.voter) voters.insert(member.node.value);
  }
  return voters;
}

TEST(ControlVoters, EndUpFitAndSpreadFromAnyBeginning) {
  using enum node::VoterCandidate::Condition;
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    Random random(seed);
    std::vector<node::VoterCandidate> members;
    for (uint64_t id = 1; id <= 18; ++id) {  // three zones of two machines; the first six are fit
      const auto condition = id <= 6 || random.chance(0.6) ? fit : id % 2 == 0 ? down : unwanted;
      members.push_back({NodeId(id), id == 1 || random.chance(0.3), condition,
                         std::to_string(id % 3), std::to_string(id % 6)});
    }
    int steps = 0;
    while (const auto change = node::next_change_of_voters(members, NodeId(1), "")) {
      ASSERT_LT(++steps, 40) << seed;
      members[change->node.value - 1].votes = change->kind == raft::MembershipChange::Kind::promote;
    }
    EXPECT_TRUE(members[0].votes);
    std::set<std::string> machines;
    for (const node::VoterCandidate& member : members) {
      if (!member.votes) continue;
      EXPECT_EQ(member.condition, fit) << seed;
      EXPECT_TRUE(machines.insert(member.machine).second) << seed;
    }
    EXPECT_EQ(machines.size(), 5u) << seed;
  }
}

TEST(ControlVoters, AStandbyReplacesOneThatIsDownOrRemoved) {
  NodeCluster cluster(for_shards(7, 1));
  EXPECT_EQ(control_voters_of(cluster).size(), 7u) << "they hold all keys";
  ASSERT_TRUE(cluster.settles_after({.count = 1, .copies = 7}));
  cluster.simulation.run_for(seconds(2));
  EXPECT_EQ(cluster.health()->groups[1].copies_up(), 7u) << "standbys hold data groups";
  const std::set<uint64_t> first = control_voters_of(cluster);
  ASSERT_EQ(first.size(), 5u);

  cluster.simulation.crash(NodeId(2));
  cluster.simulation.run_for(seconds(3));
  EXPECT_EQ(control_voters_of(cluster), first) << "it may only be restarting";
  cluster.simulation.run_for(seconds(5));
  EXPECT_FALSE(control_voters_of(cluster).contains(2));
  const auto change = [&](node::MemberChange::Kind kind, uint64_t id) {
    return cluster.ask(1, [&](auto& node) { return node.change_members({kind, NodeId(id)}); });
  };
  EXPECT_EQ(change(node::MemberChange::Kind::promote, 2), ":0\r\n");
  EXPECT_EQ(change(node::MemberChange::Kind::remove, 3), ":1\r\n");
  cluster.simulation.run_for(seconds(3));
  EXPECT_THAT(control_voters_of(cluster), ::testing::ElementsAre(1, 4, 5, 6, 7));
}

TEST(ControlVoters, ANodeIsReadyWithoutTheirMajorityEvenAfterARestart) {
  NodeCluster cluster(for_shards());
  ASSERT_TRUE(cluster.settles_after({.count = 2, .copies = 1}));
  cluster.simulation.run_for(seconds(1));
  ASSERT_EQ(cluster.node(1).groups().leader(GroupId(2)), NodeId(1));
  cluster.simulation.partition({NodeId(3)});
  cluster.simulation.crash(NodeId(2));
  cluster.simulation.run_for(seconds(5));
  EXPECT_EQ(cluster.node(1).not_ready_reason(), "");
  EXPECT_NE(cluster.node(3).not_ready_reason(), "") << "it reaches no group";
  cluster.restart(1, {.kind = sim::CrashKind::process});
  cluster.simulation.run_for(seconds(5));
  EXPECT_EQ(cluster.node(1).not_ready_reason(), "");
  EXPECT_EQ(cluster.ask({"once", "client", "1", "incr", "{b}"}), ":1\r\n");
}

TEST(ShardedWait, CountsTheCopiesOfTheWeakestGroupAndSyncsThem) {
  NodeCluster cluster(
      for_shards(5, 1, [](auto& options) { options.log.fsync = store::FsyncMode::never; }));
  ASSERT_TRUE(cluster.settles_after({.count = 1}));
  const auto after_a_write = [&](const node::ReplicasWanted& wanted) {
    cluster.ask({"incr", "counter"});
    return cluster.ask(1, [&](node::Node& node) { return node.await_replicas(wanted); });
  };
  EXPECT_EQ(after_a_write({.others = 2}), ":2\r\n");
  EXPECT_EQ(after_a_write({.others = 2, .synced = true, .synced_here = true}),
            "*2\r\n:1\r\n:2\r\n");
  cluster.simulation.pause(NodeId(3));
  EXPECT_EQ(after_a_write({.others = 2, .timeout = seconds(1)}), ":1\r\n");
  cluster.simulation.after(seconds(1), [&] { cluster.simulation.unpause(NodeId(3)); });
  EXPECT_EQ(after_a_write({.others = 2}), ":2\r\n");
}

}  // namespace
}  // namespace coterie::shard::testing
