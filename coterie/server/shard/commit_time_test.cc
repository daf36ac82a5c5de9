// How long writes across groups take on whole nodes, in the simulator's time. A sync dwarfs all else.
#include <algorithm>

#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::shard {
namespace {

// "a" and "b" are in different groups.
class CommitTime : public ::testing::Test {
 protected:
  static constexpr Duration sync_time = milliseconds(20);

  void SetUp() override {
    ASSERT_TRUE(cluster_.settles_after({.count = 2}));
    for (uint64_t node = 1; node <= 3; ++node) cluster_.set_sync_time(node, sync_time, true);
  }
  // For a client that sends it again and again.
  double median_time_of(const std::vector<std::string>& words) {
    std::vector<int64_t> times_ns(15);
    for (int64_t& ns : times_ns) {
      const Instant began = cluster_.simulation.now();
      EXPECT_FALSE(cluster_.ask(words).starts_with('-'));
      ns = (cluster_.simulation.now() - began).ns;
    }
    std::ranges::sort(times_ns);
    return static_cast<double>(times_ns[times_ns.size() / 2]);
  }

  NodeCluster cluster_{for_shards()};
};

TEST_F(CommitTime, IsThatOfOneGroupOrTwiceAsLong) {
  const double alone = median_time_of({"set", "a", "1"});
  const double prepared = median_time_of({"mset", "a", "1", "b", "1"}) / alone;
  const double speculated = median_time_of({"msetex", "2", "a", "1", "b", "1"}) / alone;
  RecordProperty("staged", std::to_string(prepared));
  RecordProperty("rehearsed", std::to_string(speculated));
  EXPECT_LT(prepared, 1.1);
  EXPECT_LT(speculated, 2.1);
}

TEST_F(CommitTime, ADeadCoordinatorHoldsItsKeysOnlyForAFewCommits) {
  NodeGroups& groups = cluster_.node(1).groups();
  cluster_.post(3, 1, {"mset", "a", "1", "b", "1"});
  ASSERT_TRUE(cluster_.run_until(
      [&] { return node::live_state(groups.find(GroupId(2)))->data().shard->locks.holds_any(); }));
  cluster_.simulation.crash(NodeId(3), {.kind = sim::CrashKind::process});
  const Instant began = cluster_.simulation.now();
  EXPECT_EQ(cluster_.ask({"incr", "a"}), cluster_.ask({"incr", "b"}));
  EXPECT_LT((cluster_.simulation.now() - began).ns, milliseconds(500).ns);
}

TEST(GroupTime, GoesOnFromALaterTimeThatCameWithTheSlots) {
  NodeCluster cluster(for_shards());
  cluster.simulation.step_wall_clock(NodeId(1), seconds(-60));
  ASSERT_TRUE(cluster.settles_after({.count = 1, .copies = 1}));
  ASSERT_EQ(cluster.health()->groups[1].record.members, std::vector{NodeId(1)});
  ASSERT_EQ(cluster.ask({"set", "lease", "old", "px", "100"}), "+OK\r\n");
  cluster.simulation.run_for(seconds(1));
  EXPECT_EQ(cluster.ask({"set", "lease", "new", "nx"}), "+OK\r\n");
}

}  // namespace
}  // namespace coterie::shard
