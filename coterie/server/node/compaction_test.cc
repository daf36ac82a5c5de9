// Snapshots in proportion to the data, a log in memory that does not grow with it, and the
// followers that need what has left memory.
#include "coterie/server/node/snapshots/compaction.h"

#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"

namespace coterie::node::testing {
namespace {

class Growing : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(cluster.becomes_whole());
    leader = cluster.leader();
    follower = leader % 3 + 1;
  }
  void add_keys(int count) {
    for (int i = 0; i < count; ++i)
      ASSERT_TRUE(cluster.set(leader, std::to_string(keys++), std::string(2'000, 'x')));
  }
  // Afterwards no snapshot is due for a hundred keys.
  void grow_to_a_large_snapshot() {
    add_keys(300);
    for (const uint64_t before = made(); made() == before && keys < 1000;) add_keys(1);
    cluster.simulation.run_for(seconds(1));
  }
  void stop_follower() {
    cluster.simulation.crash(NodeId(follower));
    cluster.simulation.run_for(seconds(1));
  }
  bool follower_returns() {
    cluster.simulation.start(NodeId(follower));
    return cluster.becomes_whole();
  }
  uint64_t made() { return cluster.replica(leader)->save_status().made; }

  NodeCluster cluster{3};
  uint64_t leader = 0, follower = 0;
  int keys = 0;
};

TEST_F(Growing, EachDoublingOfTheDataCostsAsManySnapshots) {
  add_keys(100);
  while (keys < 800) {
    const uint64_t before = made();
    add_keys(keys);
    EXPECT_GE(made() - before, 1u);
    EXPECT_LE(made() - before, 3u);
    cluster.simulation.run_for(seconds(1));
    EXPECT_LE(cluster.machine(leader).log_bytes(), 2 * cluster.options.replica.keep_log_bytes);
    EXPECT_LT(cluster.machine(follower).log_bytes(), 2 * cluster.options.replica.keep_log_bytes);
  }
}

// The rule alone, for a node with little data.
class ReplayTime : public ::testing::Test {
 protected:
  // Applies such an entry every 10 ms. Returns how many it takes until a snapshot is due.
  uint64_t entries_until_due(uint64_t bytes, Duration work, uint64_t most = 100'000) {
    uint64_t count = 0;
    while (count < most && !compaction.due(0, false, now)) {
      ++count;
      now = now + milliseconds(10);
      compaction.advance(Index(count), count * bytes, work, now);
    }
    return count;
  }
  static raft::Options some_replica() {
    raft::Options options;
    options.node = NodeId(1);
    options.replica.low = 1;
    return options;
  }

  const raft::Raft machine{some_replica(), {}, {}};
  Compaction compaction{machine, {64'000'000, 50, 0, seconds(1)}};
  Instant now{0};
};

TEST_F(ReplayTime, ABurstOfLargeValuesPutsASnapshotOff) {
  EXPECT_EQ(entries_until_due(1'000'000, {}), 500u);
}

TEST_F(ReplayTime, OnlyUntilTheBurstEnds) {
  EXPECT_EQ(entries_until_due(1'000'000, {}, 100), 100u);
  EXPECT_TRUE(compaction.due(0, true, now));
  EXPECT_TRUE(compaction.due(0, false, now + seconds(1)));
}

TEST_F(ReplayTime, SlowWritesPutNothingOff) { EXPECT_EQ(entries_until_due(50'000, {}), 1'280u); }

TEST_F(ReplayTime, LongScriptsBringItForward) {
  EXPECT_EQ(entries_until_due(100, milliseconds(500)), 20u);
}

TEST_F(Growing, DataThatShrinkShortenTheLog) {
  grow_to_a_large_snapshot();
  const uint64_t before = made();
  add_keys(40);
  ASSERT_EQ(made(), before);
  ASSERT_NE(cluster.ask(leader, {"flushall"}), NodeCluster::no_answer);
  EXPECT_TRUE(cluster.run_until([&] { return made() > before; }));
}

TEST_F(Growing, AFollowerNeedsNoSnapshotWhileTheDiskHasItsEntries) {
  grow_to_a_large_snapshot();
  const uint64_t before = made();
  stop_follower();
  add_keys(60);
  EXPECT_LE(cluster.machine(leader).log_bytes(), 2 * cluster.options.replica.keep_log_bytes);
  ASSERT_TRUE(follower_returns());
  EXPECT_EQ(made(), before);
}

TEST_F(Growing, AFollowerThatMissedMuchGetsTheLastSnapshotAndTheLog) {
  stop_follower();
  grow_to_a_large_snapshot();
  const uint64_t before = made();
  add_keys(60);
  ASSERT_TRUE(follower_returns());
  EXPECT_EQ(made(), before);
  EXPECT_EQ(cluster.machine(follower).snapshot(), cluster.machine(leader).snapshot());
}

// Its successor does not know how far its log goes.
TEST_F(Growing, ALeaderThatRestartsNeedsNoSnapshot) {
  grow_to_a_large_snapshot();
  // Each node makes its snapshots at its own times. Both successors must have dropped entries since.
  const auto has_dropped = [&](uint64_t node) {
    return cluster.machine(node).first_index() > cluster.machine(node).snapshot().index.next();
  };
  while (keys < 1'000 && !(has_dropped(follower) && has_dropped(6 - leader - follower)))
    add_keys(1);
  follower = leader;
  stop_follower();
  ASSERT_TRUE(cluster.elects());
  leader = cluster.leader();
  ASSERT_GT(cluster.machine(leader).first_index(), cluster.machine(leader).snapshot().index.next());
  const uint64_t before = made();
  add_keys(5);
  ASSERT_TRUE(follower_returns());
  cluster.simulation.run_for(seconds(1));
  EXPECT_EQ(made(), before);
}

TEST(SnapshotPace, PausesOnlyWhileClientsWrite) {
  SnapshotPace pace;
  const Instant now{0};
  EXPECT_GT(pace.step(0, now), 0u);
  EXPECT_GT(pace.step(100, now), 0u);
  EXPECT_EQ(pace.step(100, now), 0u);
  EXPECT_GT(pace.step(100, pace.next_step()), 0u);
  for (int i = 0; i < 2; ++i) EXPECT_GT(pace.step(0, now + seconds(1)), 0u);
}

TEST(SnapshotPace, LeavesMostOfTheTimeToWritersIfKeysAreSlowToCopy) {
  for (const int64_t ns_per_byte : {1, 10, 40}) {
    SnapshotPace pace;
    Duration work, last_step;
    for (Instant now{0}; now < Instant{0} + seconds(1); now = now + microseconds(100)) {
      const size_t bytes = pace.step(100, now);
      if (bytes == 0) continue;
      last_step = nanoseconds(static_cast<int64_t>(bytes) * ns_per_byte);
      pace.stepped(bytes, now, now + last_step);
      work = work + last_step;
      now = now + last_step;
    }
    EXPECT_LE(work, milliseconds(260)) << ns_per_byte;
    EXPECT_GE(work.ns / ns_per_byte, 5'000'000) << ns_per_byte;
    EXPECT_LT(last_step, milliseconds(1)) << ns_per_byte;
  }
}

TEST(SnapshotPace, ASlowStepDelaysTheNextLittleAndNotAtAllIfWritesWait) {
  SnapshotPace pace;
  const Instant began{0}, ended = began + seconds(5);
  pace.stepped(pace.step(100, began), began, ended);
  EXPECT_LT(pace.next_step(), ended + milliseconds(10));
  pace.hurry();
  EXPECT_GT(pace.step(0, ended), 64u << 10);
}

TEST(SnapshotPace, OutrunsTheLogInBoundedSteps) {
  SnapshotPace pace;
  uint64_t made_bytes = 0;
  for (size_t step = pace.step(10u << 20, {}); step > 0; step = pace.step(0, {})) {
    EXPECT_LE(step, 1u << 20);
    made_bytes += step;
  }
  EXPECT_EQ(made_bytes, 40u << 20);
}

}  // namespace
}  // namespace coterie::node::testing
