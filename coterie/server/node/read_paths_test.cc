// Reads by rounds, under a lease, and between the writes of a pipeline.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/reads_test_util.h"

namespace coterie::node::testing {
namespace {

TEST(ReadRounds, ALateOneIsMadeUpForByTheNext) {
  const std::vector<int> lengths = reads_with_late_rounds();
  EXPECT_THAT(lengths, ::testing::WhenSorted(lengths));
  EXPECT_LT(lengths.front(), lengths.back());
}

TEST(ReadLeases, SaveRoundsAtEveryNodeAndOutliveAHandover) {
  LeaseRun run(1);
  run.run_for(seconds(1));
  for (uint64_t id = 1; id <= 3; ++id)
    EXPECT_GT(run.cluster.replica(id)->leased_rounds(), 100u) << id;
  const uint64_t leader = run.cluster.leader(), next = 1 + leader % 3;
  run.cluster.hand_over(leader, next);
  run.run_for(milliseconds(250));
  EXPECT_EQ(run.cluster.leader(), next);
  const uint64_t saved = run.cluster.replica(next)->leased_rounds();
  run.run_for(milliseconds(200));
  EXPECT_GT(run.cluster.replica(next)->leased_rounds(), saved);
  EXPECT_EQ(run.wrong, "");
}

TEST(ReadLeases, AreLinearizableWhileClocksDifferByATenth) {
  for (uint64_t seed = 1; seed <= 60; ++seed) EXPECT_EQ(leases_under_faults(seed, 10), "") << seed;
}

TEST(ReadLeases, GiveStaleReadsWhenAClockIsMuchSlower) {
  std::string found;
  for (uint64_t seed = 1; seed <= 60 && found.empty(); ++seed)
    found = leases_under_faults(seed, 40);
  EXPECT_THAT(found, ::testing::StartsWith("stale read"));
}

TEST(ReadLeases, AHolderWithAStalledDiskDelaysWritesOnlyOnce) {
  for (uint64_t seed = 1; seed <= 5; ++seed)
    EXPECT_EQ(leases_with_a_stalled_disk(seed), "") << seed;
}

TEST(ReadLeases, AHolderThatIsStillCatchingUpAsksTheLeader) {
  for (uint64_t seed = 1; seed <= 5; ++seed)
    EXPECT_EQ(leases_with_a_returning_holder(seed), "") << seed;
}

TEST(ReadLeases, ANewLeaderUsesNoneBeforeItHasCommitted) {
  LeaseRun run(1);
  const uint64_t leader = run.cluster.leader(), next = 1 + leader % 3;
  const Replica& successor = *run.cluster.replica(next);
  run.cluster.hand_over(leader, next);
  run.cluster.run_until([&] { return successor.raft().role() == raft::Role::leader; });
  for (uint64_t id = 1; id <= 3; ++id) run.cluster.simulation.stall_disk(NodeId(id));
  for (int i = 0; i < 10; ++i) {
    run.run_for(milliseconds(10));
    run.give_up_at(next);
  }
  ASSERT_FALSE(successor.raft().committed_in_term());
  EXPECT_EQ(successor.leased_rounds(), 0u);
}

class PipelinedReads : public ::testing::Test {
 protected:
  void SetUp() override { cluster.simulation.run_for(seconds(3)); }
  uint64_t requests_in_log(uint64_t id) {
    const Replica& replica = *cluster.replica(id);
    return replica.state().session(replica.session().id())->last_applied;
  }

  NodeCluster cluster{3};
};

TEST_F(PipelinedReads, KeepTheirPlacesAndOnlyALastOneEntersTheLog) {
  for (uint64_t id = 1; id <= 3; ++id) {
    const uint64_t before = requests_in_log(id);
    const auto pipeline = send_pipeline(cluster, id,
                                        {{"exists", "n"},
                                         {"incr", "n"},
                                         {"get", "n"},
                                         {"strlen", "n"},
                                         {"del", "n"},
                                         {"exists", "n"},
                                         {"strlen", "n"}});
    EXPECT_THAT(cluster.await_all(pipeline),
                ::testing::ElementsAre(":0\r\n", ":1\r\n", "$1\r\n1\r\n", ":1\r\n", ":1\r\n",
                                       ":0\r\n", ":0\r\n"));
    EXPECT_EQ(requests_in_log(id) - before, 3u);
  }
}

TEST_F(PipelinedReads, GoThroughTheLogWhenTheirRepliesMayBeLarge) {
  ASSERT_EQ(cluster.ask(1, {"setrange", "large", "3999999", "x"}), ":4000000\r\n");
  const uint64_t before = requests_in_log(1);
  const auto pipeline =
      send_pipeline(cluster, 1, std::vector<CommandWords>(200, {"strlen", "large"}));
  EXPECT_THAT(cluster.await_all(pipeline), ::testing::Each(":4000000\r\n"));
  EXPECT_GT(requests_in_log(1) - before, 100u);
}

TEST_F(PipelinedReads, EndWithoutAMajority) {
  cluster.simulation.partition({NodeId(1)});
  const auto pipeline = send_pipeline(cluster, 1, {{"get", "n"}, {"incr", "n"}});
  EXPECT_THAT(cluster.await_all(pipeline)[0], ::testing::StartsWith("-CLUSTERDOWN not executed"));
  EXPECT_EQ(cluster.replica(1)->pending_bytes(), 0u);
}

TEST_F(PipelinedReads, AreRefusedWhenASnapshotSkipsTheirPlace) {
  EXPECT_EQ(read_between_writes(false), "$1\r\n1\r\n");
  EXPECT_THAT(read_between_writes(true), ::testing::HasSubstr("fell too far behind"));
}

}  // namespace
}  // namespace coterie::node::testing
