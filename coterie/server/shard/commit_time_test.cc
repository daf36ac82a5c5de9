// How long writes across groups take on whole nodes, in the simulator's time. A sync dwarfs all else.
#include <algorithm>

#include <gtest/gtest.h>

#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/shard/sharded_node_test_util.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::shard {
namespace {

// "a" and "b" are in different groups.
class CommitTime : public ::testing::Test {
 protected:
  static constexpr Duration sync_time = milliseconds(20);

  void SetUp() override {
    cluster_.change({.count = 2});
    ASSERT_TRUE(cluster_.settles());
    for (uint64_t node = 1; node <= 3; ++node) {
      auto& disk = cluster_.simulation.disk(NodeId(node));
      sim::DiskOptions options = disk.options();
      options.syncs_overlap = true;
      options.sync_delay = sim::Delay::constant(sync_time);
      disk.set_options(options);
    }
  }
  // For a client that sends it again and again.
  double median_time_of(const std::vector<std::string>& words) {
    std::vector<int64_t> times_ns(15);
    for (int64_t& ns : times_ns) {
      const Instant began = cluster_.simulation.now();
      EXPECT_FALSE(cluster_.run(words).starts_with('-'));
      ns = (cluster_.simulation.now() - began).ns;
    }
    std::ranges::sort(times_ns);
    return static_cast<double>(times_ns[times_ns.size() / 2]);
  }

  testing::ShardedProcesses cluster_{3, 1};
};

TEST_F(CommitTime, IsThatOfOneGroupOrTwiceAsLong) {
  const double alone = median_time_of({"set", "a", "1"});
  const double staged = median_time_of({"mset", "a", "1", "b", "1"}) / alone;
  const double rehearsed = median_time_of({"msetex", "2", "a", "1", "b", "1"}) / alone;
  RecordProperty("staged", std::to_string(staged));
  RecordProperty("rehearsed", std::to_string(rehearsed));
  EXPECT_LT(staged, 1.1);
  EXPECT_LT(rehearsed, 2.1);
}

TEST_F(CommitTime, ADeadCoordinatorHoldsItsKeysOnlyForAFewCommits) {
  NodeGroups& groups = cluster_.at(1).node->groups();
  cluster_.simulation.poke(NodeId(3), [&] {
    cluster_.at(3).write(1, {"mset", "a", "1", "b", "1"}, [](const std::string& /*reply*/) {});
  });
  ASSERT_TRUE(cluster_.until(
      [&] { return node::live_state(groups.find(GroupId(2)))->data().shard->locks.holds_any(); }));
  cluster_.simulation.crash(NodeId(3), {.kind = sim::CrashKind::process});
  const Instant began = cluster_.simulation.now();
  EXPECT_EQ(cluster_.run({"incr", "a"}), cluster_.run({"incr", "b"}));
  EXPECT_LT((cluster_.simulation.now() - began).ns, milliseconds(500).ns);
}

TEST(GroupTime, GoesOnFromALaterTimeThatCameWithTheSlots) {
  testing::ShardedProcesses cluster(3, 1);
  cluster.simulation.step_wall_clock(NodeId(1), seconds(-60));
  cluster.change({.count = 1, .copies = 1});
  ASSERT_TRUE(cluster.settles());
  ASSERT_EQ(cluster.health()->groups[1].record.members, std::vector{NodeId(1)});
  ASSERT_EQ(cluster.run({"set", "lease", "old", "px", "100"}), "+OK\r\n");
  cluster.simulation.run_for(seconds(1));
  EXPECT_EQ(cluster.run({"set", "lease", "new", "nx"}), "+OK\r\n");
}

}  // namespace
}  // namespace coterie::shard
