// What whole nodes note of their keys, and tell each other.
#include "coterie/server/node/replica/key_reports.h"

#include <algorithm>

#include "coterie/server/host/testing/node_cluster.h"

namespace coterie::node::testing {
namespace {

TEST(KeyReports, AnInstalledSnapshotIsToldAndItsStateIsFollowed) {
  NodeCluster cluster(3);
  ASSERT_TRUE(cluster.becomes_whole());
  const uint64_t leader = cluster.leader(), behind = leader % 3 + 1;
  cluster.simulation.crash(NodeId(behind));
  cluster.fill(leader, 100);
  cluster.simulation.start(NodeId(behind));
  ASSERT_TRUE(cluster.run_until([&] { return cluster.replica(behind) != nullptr; }));
  state::Activity& activity = cluster.at(behind)->activity;
  activity.lists_accesses = true;
  ASSERT_TRUE(cluster.set(behind, "after", "v"));
  EXPECT_GE(std::ranges::count(activity.accesses, state::KeyAccess::Kind::state_replaced,
                               &state::KeyAccess::kind),
            1);
  ASSERT_FALSE(activity.accesses.empty());
  EXPECT_EQ(activity.accesses.back().key, "after");
  EXPECT_EQ(activity.accesses.back().origin.number, cluster.at(behind)->replies.rbegin()->first);
}

TEST(KeyReports, ReachTheLeaderAsFarAsTheyFit) {
  NodeCluster cluster(3);
  ASSERT_TRUE(cluster.becomes_whole());
  const uint64_t leader = cluster.leader(), follower = leader % 3 + 1;
  const std::string large(KeyReports::report_bytes_max, 'k');
  ASSERT_NE(cluster.ask(follower, {"mset", large, "v", "small", "v"}), NodeCluster::no_answer);
  cluster.simulation.poke(NodeId(follower), [&] {
    cluster.at(follower)->activity.uses = {{0, 99, large}, {200, 99, "small"}, {0, 99, "small"}};
  });
  const auto frequency = [&](std::string_view key) {
    return state::find_usage(cluster.replica(leader)->state().data(), 0, key)->frequency(0, 0);
  };
  EXPECT_TRUE(cluster.run_until([&] { return frequency("small") == 99; }));
  EXPECT_EQ(frequency(large), state::KeyUsage::frequency_of_new_key);
}

}  // namespace
}  // namespace coterie::node::testing
