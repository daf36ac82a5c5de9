// Data directories that go back in time: restored with `recover`, copied back into place, or cut
// short by a crash without fsync.
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/restore_test_util.h"
#include "coterie/server/node/group/history_format.h"

namespace coterie::node::testing {
namespace {

using ::testing::HasSubstr;

uint64_t take_lock(NodeCluster& cluster) {
  const std::string reply = cluster.ask({"set", "lock", "owner", "token"});
  EXPECT_TRUE(reply.starts_with(':')) << reply;
  return reply.starts_with(':') ? std::stoull(reply.substr(1)) : 0;
}

uint64_t take_lock_often(NodeCluster& cluster) {
  uint64_t token = 0;
  for (int i = 0; i < 100; ++i) token = take_lock(cluster);
  return token;
}

TEST(TokensAfterALoss, ExceedAllEarlierOnesEvenIfOneBackupIsRecoveredTwice) {
  // Level 4 stands for the data of a released version.
  for (const uint16_t level : {uint16_t{4}, feature_level_known}) {
    SCOPED_TRACE(level);
    NodeCluster cluster(1);
    cluster.options.replica.feature_level = level;
    cluster.restart_empty(1);
    take_lock(cluster);
    const Directory backup = back_up(cluster, 1);
    uint64_t highest = take_lock_often(cluster);
    cluster.options.replica.feature_level = feature_level_known;
    for (int restores = 0; restores < 2; ++restores) {
      restore(cluster, 1, recovered(backup, cluster.right_time()));
      EXPECT_GT(take_lock(cluster), highest);
      highest = take_lock_often(cluster);
    }
    EXPECT_LT(highest, uint64_t{1} << 53);
    EXPECT_LT(cluster.replica(1)->save_status().changes, 1'000u) << "a skip is not a change";
  }
}

TEST(TokensAfterALoss, RiseWhenTheBackupOfASingleNodeIsCopiedBack) {
  NodeCluster cluster(1);
  take_lock(cluster);
  const Directory backup = back_up(cluster, 1);
  const uint64_t highest = take_lock_often(cluster);
  restore(cluster, 1, backup);
  EXPECT_GT(take_lock(cluster), highest);
}

TEST(TokensAfterALoss, RiseAfterACrashWithoutFsync) {
  NodeCluster cluster(1);
  cluster.options.log.fsync = store::FsyncMode::never;
  cluster.restart_empty(1);
  const uint64_t highest = take_lock_often(cluster);
  ASSERT_TRUE(cluster.set(1, "last", "lost"));
  cluster.restart(1, {.survival = sim::Survival::none});
  ASSERT_EQ(cluster.ask(1, {"exists", "last"}), ":0\r\n");
  EXPECT_GT(take_lock(cluster), highest);
}

TEST(TokensAfterALoss, StaySmallWhileTheClusterKeepsRunning) {
  NodeCluster cluster(3);
  for (uint64_t id = 1; id <= 3; ++id) {
    ASSERT_TRUE(cluster.becomes_whole());
    EXPECT_EQ(take_lock(cluster), id);
    ASSERT_TRUE(cluster.comes_to_agree());
    const uint64_t leader = cluster.leader();
    ASSERT_TRUE(cluster.stop(leader));
    cluster.simulation.start(NodeId(leader));
  }
}

TEST(RestoredDirectory, DoesNotOutvoteTheNodeThatHasTheAcknowledgedWrites) {
  for (uint64_t seed = 1; seed <= 3; ++seed) EXPECT_TRUE(writes_survive_a_restored_backup(seed));
}

TEST(RestoredDirectory, ALeaderThatLacksCommittedEntriesIsNotFollowed) {
  for (uint64_t seed = 1; seed <= 12; ++seed) EXPECT_TRUE(committed_entries_are_kept(seed)) << seed;
}

class ReturningDirectory : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(cluster.becomes_whole());
    ASSERT_TRUE(cluster.set(1, "key", "old"));
    cluster.simulation.run_for(seconds(2));
    before = cluster.replica(2)->raft().replica();
  }
  void expect_a_new_replica() {
    ASSERT_THAT(cluster.await_stop(2), HasSubstr("back in time"));
    cluster.simulation.start(NodeId(2));
    ASSERT_TRUE(cluster.becomes_whole());
    EXPECT_NE(cluster.replica(2)->raft().replica(), before);
  }

  NodeCluster cluster{3};
  ReplicaId before;
};

TEST_F(ReturningDirectory, AnOldCopyIsNoticedHoweverOftenItWasStartedAlone) {
  const Directory backup = back_up(cluster, 2);
  cluster.simulation.run_for(seconds(2));
  for (const uint64_t id : {1u, 3u}) cluster.simulation.crash(NodeId(id));
  restore(cluster, 2, backup);
  for (int i = 0; i < 3; ++i) {
    cluster.simulation.run_for(seconds(1));
    back_up(cluster, 2);
  }
  for (const uint64_t id : {1u, 3u}) cluster.simulation.start(NodeId(id));
  expect_a_new_replica();
}

// It belongs to the same run as the directory that it replaces.
TEST_F(ReturningDirectory, AnImageOfARunningNodeIsNoticed) {
  const Directory image = files_of(cluster.disk(2));
  ASSERT_TRUE(cluster.set(1, "key", "new"));
  cluster.simulation.run_for(seconds(3));
  restore(cluster, 2, image);
  expect_a_new_replica();
}

TEST_F(ReturningDirectory, ABackupWithoutAHistoryFileIsNoticed) {
  Directory backup = back_up(cluster, 2);
  backup.erase(std::string(history_file));
  restore(cluster, 2, backup);
  expect_a_new_replica();
}

TEST_F(ReturningDirectory, ADamagedHistoryFileCostsNoReplica) {
  for (uint64_t slots = 1; slots <= history_slots; ++slots) {
    ASSERT_TRUE(cluster.stop(2));
    for (uint64_t slot = 0; slot < slots; ++slot)
      cluster.disk(2).flip_bit(history_file, slot * history_slot_bytes + 30, 1);
    cluster.simulation.start(NodeId(2));
    cluster.simulation.run_for(seconds(3));
    ASSERT_TRUE(cluster.becomes_whole());
    EXPECT_EQ(cluster.replica(2)->raft().replica(), before);
  }
}

TEST_F(ReturningDirectory, CrashesAtAnyMomentAreNotTakenForARestore) {
  Random random(5);
  for (size_t i = 0; i < history_runs_max + 20; ++i) {
    const NodeId node(i % 8 == 0 ? 1 + random.below(3) : 2);
    const auto kind = random.chance(0.5) ? sim::CrashKind::power : sim::CrashKind::process;
    cluster.restart(node.value, {.kind = kind, .seed = i + 1});
    cluster.simulation.run_for(milliseconds(random.between(0, 300)));
    for (uint64_t id = 1; id <= 3; ++id) ASSERT_TRUE(cluster.simulation.running(NodeId(id))) << i;
  }
  ASSERT_TRUE(cluster.becomes_whole());
  EXPECT_EQ(cluster.replica(2)->raft().replica(), before);
}

TEST(HistoryFormat, TheLargestRecordFitsItsSlot) {
  HistoryRecord record;
  record.own.run = history_runs_max;
  record.nonces.assign(history_runs_max, 7);
  record.peer_nodes.resize(history_peers_max);
  record.peers.resize(history_peers_max);
  const HistoryScan scan = scan_history(encode_history_slot(record));
  ASSERT_TRUE(scan.newest);
  EXPECT_EQ(scan.newest->nonces, record.nonces);
}

}  // namespace
}  // namespace coterie::node::testing
