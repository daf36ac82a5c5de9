// A follower returns behind a link that carries less than the clients write.
#include "coterie/server/node/replica/catch_up.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/raft/lone_machine.h"

namespace coterie::node::testing {
namespace {

constexpr uint64_t bound_bytes = 128u << 10;
constexpr uint64_t memory_bytes = 32u << 10;
constexpr uint64_t value_bytes = 2'000;
constexpr uint64_t keys = 150;
constexpr uint64_t writers = 4;

class Returning : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster.options.replica.catch_up_log_bytes = bound_bytes;
    cluster.options.replica.memory_log_bytes = memory_bytes;
    cluster.options.replica.raft.snapshot_chunk_bytes = 16u << 10;
    cluster.options.replica.request_timeout = seconds(1);
    cluster.restart_all();
    ASSERT_TRUE(cluster.becomes_whole());
    leader = cluster.leader();
    follower = leader % 3 + 1;
    cluster.simulation.crash(NodeId(follower));
    ASSERT_TRUE(write_until([&] { return sent > 2 * keys; }));
  }
  void start_follower(uint64_t bytes_per_second) {
    sim::LinkOptions narrow;
    narrow.bytes_per_second = bytes_per_second;
    cluster.simulation.link(NodeId(leader), NodeId(follower)).set_options(narrow);
    cluster.simulation.start(NodeId(follower));
  }
  // Clients write as fast as they are answered.
  bool write_until(const std::function<bool()>& condition, Duration at_most = seconds(30)) {
    return cluster.run_until(
        [&] {
          for (; sent < cluster.at(leader)->replies.size() + writers; ++sent) send(sent % keys);
          log_bytes_most = std::max(log_bytes_most, machine().log_bytes());
          return condition();
        },
        at_most);
  }
  void send(uint64_t number) {
    cluster.post(leader, {"set", std::to_string(number), std::string(value_bytes, 'x')});
  }
  void TearDown() override {
    EXPECT_LE(log_bytes_most, memory_bytes);
    for (const auto& [ticket, reply] : cluster.at(leader)->replies) ASSERT_EQ(reply, "+OK\r\n");
  }
  const raft::Raft& machine() { return cluster.replica(leader)->raft(); }
  const raft::Progress& progress() { return machine().progress().at(NodeId(follower)); }

  NodeCluster cluster{3};
  uint64_t leader = 0, follower = 0;
  uint64_t sent = 0;
  uint64_t log_bytes_most = 0;
};

TEST_F(Returning, AFollowerCatchesUpWhateverTheLoad) {
  start_follower(1u << 20);
  ASSERT_TRUE(write_until([&] { return cluster.lines_with("has installed the snapshot") > 0; },
                          seconds(2)));
  const uint64_t sent_before = sent;
  ASSERT_TRUE(write_until([&] { return sent > sent_before + 4 * keys; }));
  EXPECT_EQ(cluster.lines_with("has installed the snapshot"), 1);
  EXPECT_FALSE(progress().snapshotting);
  EXPECT_GE(progress().match.next(), machine().first_stored());
  EXPECT_EQ(cluster.lines_with("writes are slowed"), 1);
  EXPECT_TRUE(cluster.becomes_whole());
}

// Each chunk takes longer than a leader usually waits for its answer, and writes wait for longer
// than their time limit.
TEST_F(Returning, ASlowLinkIsNotFilledWithRepeatedChunks) {
  start_follower(64u << 10);
  EXPECT_TRUE(write_until([&] { return cluster.lines_with("has installed the snapshot") > 0; },
                          seconds(12)));
}

TEST_F(Returning, AFollowerWithoutProgressDoesNotStopTheWriters) {
  start_follower(1u << 20);
  ASSERT_TRUE(write_until([&] { return progress().snapshot.acked_bytes > 100'000; }));
  cluster.simulation.pause(NodeId(follower));
  const uint64_t sent_before = sent;
  EXPECT_TRUE(write_until([&] { return sent > sent_before + 2 * keys; },
                          CatchUp::usual_patience + seconds(1)));
  cluster.simulation.unpause(NodeId(follower));
  EXPECT_TRUE(write_until([&] { return !progress().snapshotting; }));
}

// It still answers heartbeats, and snapshots are made for it again and again.
TEST_F(Returning, AFollowerWhoseDiskHangsHoldsTheWritersUpOnlyOnce) {
  start_follower(0);
  ASSERT_TRUE(write_until([&] { return progress().match > machine().first_stored(); }));
  cluster.simulation.stall_disk(NodeId(follower));
  const uint64_t sent_before = sent;
  EXPECT_TRUE(
      write_until([&] { return sent > sent_before + 8 * keys; }, CatchUp::usual_patience * 4));
}

// Node 2 goes down in the middle of a snapshot. A future voter is waited for, a read replica is not.
TEST(ReadReplicaThatIsDown, HoldsNeitherTheWritersNorTheLog) {
  for (const bool read_replica : {false, true}) {
    raft::LoneOptions options;
    options.membership = raft::voters(1);
    options.membership->members.push_back({NodeId(2), raft::replica_of(2), false, read_replica});
    raft::LoneMachine leader(options);
    const auto write = [&] {
      for (int i = 0; i < 20; ++i) leader.propose(std::string(value_bytes, 'x'));
      leader.sync();
    };
    leader.lead();
    write();
    const Index point = leader->commit();
    leader.turn(raft::Compact{{point, leader->term(), {}}, point});
    leader.turn(raft::SnapshotData{NodeId(2), point, 0, 100, Payload::copy_of("begun")});
    leader.hear(2, leader->term().value, raft::SnapshotReply{point, 5});
    write();
    leader.turn(raft::PeerDown{NodeId(2)});

    const store::EntryPlaces places;
    CatchUp catch_up(*leader, places, bound_bytes, CatchUp::usual_patience);
    catch_up.observe({}, leader.time);
    EXPECT_EQ(catch_up.first_needed() > leader->last_index(), read_replica);
  }
}

}  // namespace
}  // namespace coterie::node::testing
