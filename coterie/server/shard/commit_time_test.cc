// How long writes across groups take on whole nodes, in the simulator's time. A sync dwarfs all else.
#include <gtest/gtest.h>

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
  // On average, for a client that sends it again and again.
  double syncs_of(const std::vector<std::string>& words) {
    constexpr int64_t times = 20;
    cluster_.run(words);
    const Instant began = cluster_.simulation.now();
    for (int64_t i = 0; i < times; ++i) EXPECT_FALSE(cluster_.run(words).starts_with('-'));
    return static_cast<double>((cluster_.simulation.now() - began).ns) /
           static_cast<double>(times * sync_time.ns);
  }

  testing::ShardedProcesses cluster_{3, 1};
};

TEST_F(CommitTime, IsThatOfOneGroupOrTwiceAsLong) {
  const double alone = syncs_of({"set", "a", "1"});
  const double staged = syncs_of({"mset", "a", "1", "b", "1"}) / alone;
  const double rehearsed = syncs_of({"msetex", "2", "a", "1", "b", "1"}) / alone;
  RecordProperty("staged", std::to_string(staged));
  RecordProperty("rehearsed", std::to_string(rehearsed));
  EXPECT_LT(staged, 1.3);
  EXPECT_LT(rehearsed, 2.3);
}

TEST_F(CommitTime, ADeadCoordinatorHoldsItsKeysOnlyForAFewCommits) {
  NodeGroups& groups = cluster_.at(1).node->groups();
  cluster_.simulation.poke(NodeId(3), [&] {
    cluster_.at(3).write(1, {"mset", "a", "1", "b", "1"}, [](const std::string& /*reply*/) {});
  });
  ASSERT_TRUE(cluster_.until(
      [&] { return groups.local_state(GroupId(2))->data().shard->locks.holds_any(); }));
  cluster_.simulation.crash(NodeId(3), {.kind = sim::CrashKind::process});
  const Instant began = cluster_.simulation.now();
  EXPECT_EQ(cluster_.run({"incr", "a"}), cluster_.run({"incr", "b"}));
  EXPECT_LT((cluster_.simulation.now() - began).ns, milliseconds(500).ns);
}

}  // namespace
}  // namespace coterie::shard
