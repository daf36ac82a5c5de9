// Whole nodes that measure their round trips.
#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/shard/router/read_validation.h"

namespace coterie::node::testing {
namespace {

constexpr Duration far = milliseconds(40), near = microseconds(200);

class DistantNodes : public ::testing::Test, public NodeCluster {
 protected:
  DistantNodes()
      : NodeCluster(linked_nodes([](NodeOptions& own) {
          own.distant_from = usual_distant_from;
          own.replica.raft.snapshot_chunk_bytes = 4u << 10;
          own.replica.keep_log_bytes = 0;
        })) {}

  // Of one node's links, or of all. The nodes then have the time to measure them.
  void set_round_trip(Duration time, uint64_t of = 0, uint64_t bytes_per_second = 0) {
    narrow(bytes_per_second, of, time);
    simulation.run_for(seconds(7));
  }
  int64_t round_trips_of(uint64_t id, const Words& words) {
    const Instant before = simulation.now();
    EXPECT_FALSE(run(id, words).starts_with('-'));
    return (simulation.now() - before + far / 2).ns / far.ns;
  }
  size_t groups_led_by(uint64_t id) { return node(id).groups().led_here().size(); }
};

TEST_F(DistantNodes, EachWritesAndReadsInOneRoundTripAndCountsItsCommandsOnce) {
  shard(3);
  set_round_trip(far);
  for (uint64_t id = 1; id <= 3; ++id) {
    for (const char* key : {"a", "b", "c", "d"}) {
      EXPECT_EQ(round_trips_of(id, {"set", key, "1"}), 1);
      EXPECT_EQ(round_trips_of(id, {"getset", key, "2"}), 1);
      EXPECT_EQ(round_trips_of(id % 3 + 1, {"get", "absent"}), 1);
      EXPECT_EQ(run(id % 3 + 1, {"eval", "return redis.call('get', KEYS[1])", "1", key}),
                "$1\r\n2\r\n");
    }
  }
  simulation.run_for(seconds(1));
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(at(id)->activity.counters.hits, 4u);
}

TEST_F(DistantNodes, AnIndexGrowsByManyStepsInARoundTrip) {
  constexpr int keys = 300;  // each is one step
  for (int key = 0; key < keys; ++key)
    run(1, {"hset", std::to_string(key), "t", "tag", "rest", std::string(5'000, 'x')});
  set_round_trip(far);
  EXPECT_EQ(run(1, {"ft.create", "index", "schema", "t", "tag"}), ok);
  simulation.run_for(far * (keys / 10));
  EXPECT_NE(run(1, {"ft.info", "index"}).find("+indexing\r\n:0"), std::string::npos);
}

TEST_F(DistantNodes, ReadWhileTheDisksOfBothFollowersHang) {
  set_round_trip(far);
  for (const uint64_t id : {2u, 3u}) set_sync_time(id, seconds(5));
  const Answer write = send(2, {"set", "key", "1"});
  simulation.run_for(far * 2);
  ASSERT_GT(machine(1).commit_bound(), machine(1).commit());
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(run(id, {"get", "key"}), "_\r\n");
  EXPECT_EQ(await(write), ok);
}

TEST_F(DistantNodes, ASnapshotFillsTheLink) {
  constexpr uint64_t rate = 1'000'000, bytes = 6 * rate;
  simulation.crash(NodeId(3));
  for (uint64_t i = 0; i < 60; ++i)
    run(1, {"set", std::to_string(i), std::string(bytes / 60, 'x')});
  save(1);
  set_round_trip(milliseconds(150), 3, rate);
  simulation.start(NodeId(3));
  ASSERT_TRUE(run_until(
      [&] { return machine(1).progress().at(NodeId(3)).snapshot.acked_bytes > rate / 10; }));
  const Instant before = simulation.now();
  ASSERT_TRUE(
      run_until([&] { return machine(3).snapshot().index == machine(1).snapshot().index; }));
  EXPECT_GT((bytes - rate / 10.0) / (simulation.now() - before).seconds(), 0.8 * rate);
}

TEST_F(DistantNodes, APointOfABackupHoldsUpNoReader) {
  shard(3);
  set_round_trip(far);
  const Answer point =
      send(1, [](Node& one) { return one.read_backup(1, {.kind = BackupRequest::Kind::point}); });
  for (int reads = 0; point().empty() && reads < 100; ++reads) {
    send(2, {"mset", "a", "1", "b", "1"});
    EXPECT_EQ(round_trips_of(3, {"get", "other"}), 1);
  }
  EXPECT_TRUE(!point().empty() && !point().starts_with('-')) << point();
}

TEST_F(DistantNodes, AllLeadersLeaveALinkThatKeepsGettingSlowOnlyOnce) {
  shard(3);
  set_round_trip(far, 1);
  ASSERT_TRUE(run_until([&] { return groups_led_by(1) == 0; }));
  simulation.run_for(seconds(2));
  const MemberStatus seen = node(2).status().members.at(0);
  EXPECT_TRUE(seen.slow);
  EXPECT_EQ(seen.round_trip.ms(), far.ms());
  const int64_t before = elections();
  for (const Duration time : {near, near, far, far, near, near, far}) set_round_trip(time, 1);
  EXPECT_EQ(elections(), before);
  set_round_trip(near, 1);
  EXPECT_TRUE(run_until([&] { return groups_led_by(1) == 1; })) << "its planned group comes back";
}

TEST_F(DistantNodes, TheLeaderLeavesASlowDiskUnlessAllAreSlow) {
  const auto write_for_a_while = [this] {
    for (int i = 0; i < 40; ++i, simulation.run_for(seconds(1)))
      EXPECT_EQ(run(2, {"set", "key", "1"}), ok);
  };
  set_round_trip(far);
  for (uint64_t id = 1; id <= 3; ++id) set_sync_time(id, milliseconds(80));
  write_for_a_while();
  EXPECT_EQ(node(2).leader(), NodeId(1));
  for (uint64_t id = 2; id <= 3; ++id) set_sync_time(id, milliseconds(1));
  write_for_a_while();
  EXPECT_NE(node(2).leader(), NodeId(1));
}

TEST(StaleRounds, AreValidatedInEveryGroup) {
  using shard::ReadValidation;
  const GroupId locked(2), other(3);
  ReadValidation rounds({{locked, {}}, {other, {}}}, shard::Moment::common);
  EXPECT_FALSE(rounds.may_be_stale());
  for (const GroupId group : {locked, other}) rounds.ask(group, {}, false);
  rounds.take(locked, state::RoutedOutcome{.refusal = state::Refusal::locked, .holder = 1});
  rounds.take(other, state::PartAnswer{.unchanged = true});
  ASSERT_EQ(rounds.end_fanout(false), ReadValidation::Validity::refused);
  ASSERT_TRUE(rounds.may_be_stale());
  rounds.ask(locked, {.stale = true}, false);
  rounds.take(locked, state::PartAnswer{});
  ASSERT_EQ(rounds.end_fanout(false), ReadValidation::Validity::changed);
  EXPECT_FALSE(rounds.may_be_stale());
  EXPECT_EQ(rounds.parts().at(locked).stage, ReadValidation::Part::Stage::due);
}

}  // namespace
}  // namespace coterie::node::testing
