// A node keeps no second copy of its data: neither for its own snapshots, nor for those of its leader.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/log/snapshot_format.h"
#include "coterie/server/state/changes/view_figures.h"
#include "coterie/server/state/data/search_copies.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::node::testing {
namespace {

TEST(FrozenCopies, AreDroppedByTheirUse) {
  using enum FrozenCopies::Use;
  FrozenCopies copies;
  std::map<FrozenCopies::Use, FrozenCopies::Handle> held;
  const auto left_after = [&](FrozenCopies::Shortage shortage) {
    for (const auto use : {snapshot, backup, search})
      held[use] = copies.add(use, [&held, use] { held.erase(use); });
    copies.relieve(shortage);
    EXPECT_EQ(held.size(), 1u);
    return held.begin()->first;
  };
  EXPECT_EQ(left_after(FrozenCopies::Shortage::between_entries), snapshot);
  EXPECT_TRUE(copies.pace().has_copies());
  EXPECT_EQ(left_after(FrozenCopies::Shortage::within_entry), search);
  EXPECT_FALSE(copies.pace().has_copies());
}

TEST(ApplyPace, FollowsTheSlowestCopyAtHighPressure) {
  ApplyPace pace;
  ApplyPace::Handle fast = pace.add_copy(), slow = pace.add_copy();
  pace.applied(1'000'000);
  pace.observe(MemoryPressure::high, {0});
  ASSERT_TRUE(pace.allows_entry()) << "no debt from before the pressure";
  pace.applied(10'000);
  fast->advance(800'000);
  slow->advance(79'000);
  EXPECT_FALSE(pace.allows_entry());
  slow->advance(1'000);
  EXPECT_TRUE(pace.allows_entry());
  pace.applied(10'000);
  pace.observe(MemoryPressure::high, Instant{0} + milliseconds(5));
  EXPECT_TRUE(pace.allows_entry()) << "a reader that stalls does not stop the writes";
  pace.applied(10'000);
  EXPECT_FALSE(pace.allows_entry());
  slow.reset();
  EXPECT_TRUE(pace.allows_entry());
}

// Three nodes with 6 MB of data, which make snapshots only on request.
class ShortOfMemory : public ::testing::Test {
 protected:
  static constexpr uint64_t keys = 60;

  void SetUp() override {
    cluster.options.log.segment_bytes = 1u << 20;
    cluster.options.replica.snapshot_log_bytes = 1u << 30;
    cluster.options.replica.request_timeout = seconds(2);
    cluster.restart_all_empty();
    ASSERT_TRUE(cluster.becomes_whole());
    leader = cluster.leader();
    follower = leader % 3 + 1;
    for (uint64_t i = 0; i < keys; ++i)
      ASSERT_TRUE(cluster.set(leader, "key" + std::to_string(i), std::string(100'000, 'o')));
    ASSERT_TRUE(cluster.comes_to_agree());
  }

  const state::State& state_of(uint64_t id) { return cluster.replica(id)->state(); }
  bool is_frozen(uint64_t id) {
    return cluster.replica(id)->snapshotter().files().holds_frozen_state();
  }
  void press(uint64_t id, MemoryPressure pressure) {
    cluster.send(
        id, [=](Node& node) { return inspect(node.control())->set_pressure(pressure), Ticket(); });
  }
  NodeCluster::Answer begin_to_save(uint64_t id) {
    return cluster.send(id, [](Node& node) { return *node.save(); });
  }
  // The follower misses some writes, which are then only in the leader's snapshot.
  void return_follower() {
    ASSERT_EQ(cluster.save(follower), "+OK\r\n");
    cluster.simulation.crash(NodeId(follower));
    cluster.simulation.run_for(seconds(3));
    cluster.fill(leader, 10);
    ASSERT_EQ(cluster.save(leader), "+OK\r\n");
    cluster.simulation.start(NodeId(follower));
  }
  bool begins_to_load() {
    return cluster.run_until([&] { return state_of(follower).keys_dropped(); });
  }

  NodeCluster cluster{3};
  uint64_t leader = 0, follower = 0;
};

// A string is overwritten in place only if no copy refers to it.
TEST_F(ShortOfMemory, ASnapshotLetsGoOfWhatItHasWritten) {
  cluster.disk(leader).stall(".snap.tmp");
  begin_to_save(leader);
  cluster.simulation.run_for(milliseconds(100));
  ASSERT_TRUE(is_frozen(leader));
  const auto stays_in_place = [&](uint64_t rank) {
    const state::Record* before = state_of(leader).data().keyspace.at_rank(0, rank);
    EXPECT_NE(cluster.ask(leader, {"setrange", std::string(before->key()), "0", "n"}),
              NodeCluster::no_answer);
    return state_of(leader).data().keyspace.at_rank(0, rank) == before;
  };
  EXPECT_TRUE(stays_in_place(0));
  EXPECT_FALSE(stays_in_place(keys - 1));
}

TEST_F(ShortOfMemory, TheCopiesOfSearchesAreDropped) {
  const state::StateData& data = state_of(follower).data();
  auto& copies = data.activity->search_copies;
  copies = std::make_shared<state::SearchCopies>();
  copies->keep(1, {Index(7), data.now_ms, nullptr, data.keyspace, data.now_ms});
  press(follower, MemoryPressure::critical);
  cluster.simulation.run_for(milliseconds(100));
  EXPECT_TRUE(copies == nullptr || copies->find(1, Index(7)) == nullptr);
}

TEST_F(ShortOfMemory, WritesWaitForTheSnapshotButNotForThePressureToEnd) {
  press(leader, MemoryPressure::critical);
  cluster.fill(leader, 1);
  const auto saved = begin_to_save(leader);
  ASSERT_TRUE(is_frozen(leader));
  cluster.fill(leader, 1);
  EXPECT_FALSE(is_frozen(leader));
  EXPECT_EQ(cluster.await(saved), "+OK\r\n");
}

TEST_F(ShortOfMemory, ASnapshotOnAStalledDiskIsGivenUpWithoutAnElection) {
  const Term term = cluster.replica(leader)->raft().term();
  press(leader, MemoryPressure::critical);
  cluster.disk(leader).stall(".snap.tmp");
  const auto saved = begin_to_save(leader);
  int writes = 0;
  for (; is_frozen(leader) && writes < 20; ++writes) cluster.fill(follower, 1);
  EXPECT_FALSE(is_frozen(leader));
  EXPECT_GE(writes, 3);
  cluster.simulation.resume_disk(NodeId(leader));
  EXPECT_THAT(cluster.await(saved), ::testing::HasSubstr("memory is short"));
  EXPECT_EQ(cluster.replica(leader)->raft().term(), term);
}

TEST_F(ShortOfMemory, ASnapshotOnAFullDiskHoldsNothingUp) {
  press(leader, MemoryPressure::critical);
  cluster.disk(leader).set_capacity(cluster.disk(leader).used_bytes() + (3u << 20));
  EXPECT_THAT(cluster.save(leader), ::testing::HasSubstr("not written"));
  EXPECT_TRUE(inspect(cluster.control(leader))->frozen_copies().pace().allows_entry());
  EXPECT_EQ(cluster.ask(leader, {"del", "key0"}), ":1\r\n");
}

TEST_F(ShortOfMemory, AViewIsDroppedOnceItKeepsOldValues) {
  cluster.ask(leader, {"view", "open"});
  press(leader, MemoryPressure::critical);
  EXPECT_EQ(state::view_figures(state_of(leader).data()).copies, 1u);
  cluster.fill(leader, 1);
  ASSERT_TRUE(cluster.comes_to_agree());
  EXPECT_EQ(state::view_figures(state_of(leader).data()).lost, 1u);
  EXPECT_EQ(state::view_figures(state_of(follower).data()).copies, 1u);
}

TEST_F(ShortOfMemory, DigestsArePostponed) {
  StateChecks& checks = inspect(cluster.control(leader))->state_checks();
  checks.applied(state_of(leader), 0);  // all parts are due
  press(leader, MemoryPressure::high);
  EXPECT_FALSE(checks.idle());
  press(leader, MemoryPressure::critical);
  EXPECT_TRUE(checks.idle());
}

TEST_F(ShortOfMemory, NobodySeesTheStateWhileASnapshotIsLoaded) {
  return_follower();
  ASSERT_TRUE(begins_to_load());
  cluster.disk(follower).stall(".snap");
  EXPECT_EQ(state_of(follower).data().keyspace.find(0, state::KeyPlace("key0"), 0), nullptr);
  EXPECT_THAT(cluster.read(follower, {"strlen", "key0"}, true),
              ::testing::HasSubstr(loading_snapshot_error));
  const auto linearizable = cluster.send(follower, {"strlen", "key0"});
  cluster.simulation.run_for(seconds(1));
  const NodeStatus status = cluster.control(follower).status();
  EXPECT_TRUE(status.loads_snapshot && !status.ready);
  EXPECT_EQ(status.keys, keys);
  cluster.simulation.resume_disk(NodeId(follower));
  EXPECT_EQ(cluster.await(linearizable), ":2000\r\n");
  EXPECT_TRUE(cluster.becomes_whole());
}

TEST_F(ShortOfMemory, ALossOfPowerWhileLoadingLosesNothing) {
  return_follower();
  ASSERT_TRUE(begins_to_load());
  cluster.restart(follower, {.kind = sim::CrashKind::power});
  EXPECT_EQ(state_of(follower).applied(), cluster.replica(leader)->raft().snapshot().index);
  EXPECT_FALSE(cluster.replica(follower)->raft().hard_state().damaged);
  EXPECT_TRUE(cluster.becomes_whole());
}

TEST_F(ShortOfMemory, AFileThatCannotBeReadBackStopsTheNodeUntilItsNextStart) {
  return_follower();
  ASSERT_TRUE(begins_to_load());
  const Index index = cluster.replica(leader)->raft().snapshot().index;
  cluster.disk(follower).flip_bit(store::snapshot_name(index), 3'000'000, 1);
  ASSERT_THAT(cluster.await_stop(follower), ::testing::HasSubstr("cannot be loaded"));
  cluster.simulation.start(NodeId(follower));
  EXPECT_TRUE(cluster.becomes_whole());
}

TEST_F(ShortOfMemory, ASnapshotIsCheckedWithoutBeingLoaded) {
  std::string body = state::SnapshotSource(state_of(leader)).next(8u << 20)->text();
  state::SnapshotLoader good(state::SnapshotLoader::Keep::header_only),
      bad(state::SnapshotLoader::Keep::header_only);
  ASSERT_TRUE(good.feed(body));
  EXPECT_EQ(good.finish()->keys(), 0u);
  ++body[body.size() / 2];
  EXPECT_FALSE(bad.feed(body) && bad.finish());
}

}  // namespace
}  // namespace coterie::node::testing
