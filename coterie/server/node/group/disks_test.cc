// A slow or full disk makes a cluster slow, not dead.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/disks_test_util.h"

namespace coterie::node::testing {
namespace {

using ::testing::AllOf;
using ::testing::Ge;
using ::testing::HasSubstr;
using ::testing::Le;
using ::testing::StartsWith;

TEST(SlowDisks, KeepTheirLeaderAndAnswerEveryWrite) {
  for (const uint64_t nodes : {1U, 3U}) {
    for (const int64_t ms : {200, 800, 2'000})
      EXPECT_EQ(writes_on_slow_disks(nodes, milliseconds(ms), 1), "") << nodes << " " << ms;
  }
}

TEST(SlowDisks, ElectALeader) {
  const Duration fast = milliseconds(1), slow = seconds(2);
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    for (const int64_t ms : {60, 160, 300, 700, 2'000}) {
      const Duration time = milliseconds(ms);
      EXPECT_THAT(terms_of_failover({time, time}, seed), AllOf(Ge(1U), Le(2U))) << ms;
    }
    EXPECT_THAT(terms_of_failover({fast, slow}, seed), AllOf(Ge(1U), Le(2U)));
    EXPECT_THAT(terms_of_failover({slow, slow, slow, slow}, seed), AllOf(Ge(1U), Le(3U)));
    EXPECT_GE(terms_of_failover({fast, fast, slow, slow}, seed), 1U);
  }
}

TEST(SlowDisks, StartACluster) {
  for (const uint64_t nodes : {1U, 3U}) {
    DisksRun run(nodes, 1);
    for (uint64_t id = 1; id <= nodes; ++id) run.set_sync_time(id, seconds(2));
    // A start makes several files and entries, which takes longer than one request waits.
    const Instant began = run.simulation.now();
    ASSERT_TRUE(run.writes_again()) << nodes;
    run.kill_and_start_all();
    ASSERT_TRUE(run.writes_again()) << nodes;
    EXPECT_LT(run.simulation.now() - began, seconds(150));
    EXPECT_EQ(run.ask(1, {"incr", "again"}), ":2\r\n");
  }
}

TEST(SlowDisks, ARequestOutlastsAFailover) {
  DisksRun run(3, 1);
  ASSERT_TRUE(run.start());
  const uint64_t leader = run.leader();
  for (uint64_t id = 1; id <= 3; ++id) run.set_sync_time(id, seconds(2));
  run.simulation.crash(NodeId(leader), {.kind = sim::CrashKind::process});
  EXPECT_EQ(run.ask(1 + leader % 3, {"incr", "first"}), ":2\r\n");
}

TEST(SlowDisks, HandLeadershipOverInOneTerm) {
  DisksRun run(3, 1);
  ASSERT_TRUE(run.start());
  for (uint64_t id = 1; id <= 3; ++id) run.set_sync_time(id, seconds(1));
  ASSERT_TRUE(run.set(1, "key", "value"));
  const uint64_t leader = run.leader(), next = 1 + leader % 3, term = run.term(leader);
  run.hand_over(leader, next);
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(run.set(leader, "key", "value"));
  EXPECT_EQ(run.leader(), next);
  EXPECT_EQ(run.term(next), term + 1);
}

TEST(SlowDisks, ALeaderWhoseDiskAloneHangsGivesWay) {
  DisksRun run(3, 1);
  ASSERT_TRUE(run.start());
  const uint64_t leader = run.leader();
  run.disk(leader).stall();
  ASSERT_TRUE(run.set(leader, "key", "value"));
  const auto is_replaced = [&] { return run.leader() != 0 && run.leader() != leader; };
  EXPECT_TRUE(run.run_until(is_replaced, milliseconds(1'400)));
}

TEST(FullDisks, AnOlderSnapshotMakesRoomForRecovery) {
  EXPECT_EQ(crash_between_two_snapshots(1), "");
}

TEST(FullDisks, DeletingLeadsOutWhateverTheirSize) {
  for (uint64_t kib = 256; kib <= 1'000; kib += 71) {
    EXPECT_EQ(way_out_of_full_disks(1, kib << 10, kib), "") << kib;
    EXPECT_EQ(way_out_of_full_disks(3, kib << 10, kib), "") << kib;
  }
}

TEST(FullDisks, TheLogLeavesRoomForACrash) { EXPECT_EQ(crash_beside_other_files(1), ""); }

TEST(FullDisks, DataThatFitTwiceAreOverwrittenForEver) {
  DisksRun run(3, 1);
  run.set_capacities(DisksRun::segment_bytes * 8);
  ASSERT_TRUE(run.start());
  EXPECT_EQ(run.write(3'000, 50), "");
}

TEST(FullDisks, DeletingAPartOfTheKeysIsEnough) {
  DisksRun run(3, 1);
  run.set_capacities(1'000'000);
  ASSERT_TRUE(run.start());
  ASSERT_THAT(run.write(2'000, 2'000), StartsWith("-DISKFULL"));
  for (int i = 0; i < 50; ++i) ASSERT_EQ(run.ask(2, {"del", std::to_string(i)}), ":1\r\n");
  EXPECT_TRUE(run.writes_again());
  EXPECT_EQ(run.ask(3, {"exists", "50"}), ":1\r\n");
}

TEST(FullDisks, KeepTheirLeaderAndTheRoomForDeletions) {
  DisksRun run(3, 1);
  ASSERT_TRUE(run.start());
  for (uint64_t id = 1; id <= 3; ++id) run.fill_disk(id);
  run.simulation.run_for(seconds(1));
  const uint64_t term = run.term(1);
  EXPECT_THAT(run.ask(1, {"set", "key", "value"}), StartsWith("-DISKFULL"));
  EXPECT_THAT(run.ask(2, {"time"}), StartsWith("*2"));
  EXPECT_EQ(run.ask(3, {"eval_ro", "return redis.call('GET', 'first')", "0"}), "$1\r\n1\r\n");
  while (run.ask(1, {"publish", "channel", "message"}) == ":0\r\n") {
  }
  const Index last = run.replica(1)->raft().last_index();
  run.simulation.run_for(seconds(120));
  EXPECT_LE(run.replica(1)->raft().last_index().value, last.value + 6)
      << "keepalives use up the room";
  EXPECT_EQ(run.term(1), term);
  EXPECT_EQ(run.ask(2, {"del", "first"}), ":1\r\n");
}

TEST(FullDisks, ALeaderHandsOverToANodeWithRoom) {
  DisksRun run(3, 1);
  ASSERT_TRUE(run.start());
  const uint64_t leader = run.leader(), term = run.term(leader);
  run.fill_disk(leader);
  run.simulation.run_for(seconds(10));
  EXPECT_NE(run.leader(), leader);
  EXPECT_EQ(run.term(leader), term + 1);
  EXPECT_TRUE(run.set(leader, "key", "value"));
}

TEST(FullDisks, ARequestThatCannotFitIsRefusedAndBlocksNothing) {
  DisksRun run(1, 1);
  run.set_capacities(500'000);
  ASSERT_TRUE(run.start());
  EXPECT_THAT(run.ask(1, {"set", "key", std::string(400'000, 'x')}), StartsWith("-DISKFULL"));
  EXPECT_TRUE(run.set(1, "key", "value"));
}

TEST(FullDisks, ANodeThatCannotRecoverSaysWhy) {
  DisksRun run(1, 1);
  ASSERT_TRUE(run.start());
  run.set_capacities(run.disk(1).used_bytes());
  run.kill_and_start_all();
  EXPECT_THAT(run.ask(1, {"set", "key", "value"}), StartsWith("-DISKFULL not executed"));
  const NodeStatus status = run.control(1).status();
  EXPECT_TRUE(status.disk_full);
  EXPECT_THAT(status.not_ready_reason, HasSubstr("the disk is full"));
  run.set_capacities(1 << 20);
  EXPECT_TRUE(run.writes_again());
}

DiskUse disk_use_of_words(const CommandWords& command) {
  PayloadBuilder out;
  state::encode_command(out, command.definition().number, 0, command.args());
  return disk_use_of(state::CommandView::trusted(out.view()));
}

TEST(FullDisks, CommandsAreJudgedByWhatTheyMayDo) {
  EXPECT_EQ(disk_use_of_words({"set", "k", "v"}), DiskUse::growth);
  EXPECT_EQ(disk_use_of_words({"eval", "return 1", "0"}), DiskUse::growth);
  EXPECT_EQ(disk_use_of_words({"once", "c", "1", "incr", "k"}), DiskUse::growth);
  EXPECT_EQ(disk_use_of_words({"once", "c", "1", "nonsense"}), DiskUse::growth);
  EXPECT_EQ(disk_use_of_words({"get", "k"}), DiskUse::read);
  EXPECT_EQ(disk_use_of_words({"spublish", "c", "m"}), DiskUse::read);
  EXPECT_EQ(disk_use_of_words({"xtrim", "k", "maxlen", "0"}), DiskUse::deletion);
  EXPECT_EQ(disk_use_of_words({"once", "c", "1", "fence", "r", "1", "del", "k"}),
            DiskUse::deletion);
  EXPECT_EQ(disk_use_of_words({"flushdb"}), DiskUse::way_out);
}

}  // namespace
}  // namespace coterie::node::testing
