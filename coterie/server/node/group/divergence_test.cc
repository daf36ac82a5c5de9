// Whole nodes in the simulator, one of which has its data changed behind the back of the log.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/divergence_test_util.h"

namespace coterie::node::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

TEST(Divergence, EqualReplicasAgreeThroughSnapshotsAndRestarts) {
  Planted cluster(3);
  for (uint64_t round = 0; round < 6; ++round) {
    const NodeId down(1 + round % 3);
    cluster.simulation.crash(down);
    ASSERT_TRUE(cluster.elects());
    cluster.fill(cluster.leader(), 40);
    cluster.simulation.start(down);
    cluster.simulation.run_for(seconds(45));
  }
  for (uint64_t id = 1; id <= 3; ++id) {
    EXPECT_GT(cluster.status(id).agreed_at + 20, cluster.status(id).applied);
    EXPECT_EQ(cluster.status(id).divergence, "");
  }
  EXPECT_EQ(cluster.errors(), "");
}

TEST(Divergence, AReplicaWithOneWrongValueIsReported) { EXPECT_TRUE(a_wrong_value_is_reported()); }

TEST(Divergence, TheNodeInTheMinorityStopsServingUntilItIsReplaced) {
  Planted cluster(3);
  const uint64_t bad = cluster.leader(), good = bad % 3 + 1;
  cluster.spoil(bad);
  EXPECT_EQ(cluster.stale_get(bad), "$5\r\nwrong\r\n");
  const std::string finding = fmt::format("node {} diverged at index", bad);
  for (uint64_t id = 1; id <= 3; ++id) ASSERT_TRUE(cluster.reports(id, finding));
  EXPECT_THAT(cluster.errors(), HasSubstr(fmt::format("the data of node {} differ at index", bad)));
  EXPECT_THAT(cluster.status(bad).not_ready_reason, HasSubstr("differ from the majority's"));
  EXPECT_THAT(cluster.stale_get(bad), StartsWith("-CLUSTERDOWN not executed"));
  EXPECT_THAT(cluster.ask(bad, {"incr", "n"}), StartsWith("-CLUSTERDOWN not executed"));
  ASSERT_TRUE(cluster.run_until([&] { return cluster.leader() != 0 && cluster.leader() != bad; }));
  EXPECT_EQ(cluster.ask(good, {"incr", "n"}), ":1\r\n");

  // The others remind it after a restart, before it is ready.
  cluster.restart(bad);
  EXPECT_FALSE(
      cluster.run_until([&] { return cluster.replica(bad) && cluster.status(bad).ready; }));
  EXPECT_THAT(cluster.status(bad).divergence, HasSubstr(finding));

  cluster.restart_empty(bad);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.whole() && cluster.status(bad).ready; }));
  EXPECT_EQ(cluster.stale_get(bad), "$5\r\nright\r\n");
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(cluster.status(id).divergence, "");
}

TEST(Divergence, AClientThatWasWaitingGetsNoWrongReply) {
  Planted cluster(3);
  const auto waiter = cluster.send(2, {"blpop", "queue", "0"});
  cluster.spoil(2);
  ASSERT_TRUE(cluster.reports(2, "node 2 diverged"));
  EXPECT_EQ(cluster.ask(1, {"rpush", "queue", "job"}), ":1\r\n");
  EXPECT_THAT(cluster.await(waiter), StartsWith("-UNKNOWN"));
}

TEST(Divergence, ADifferenceOutsideOfTheKeysIsFoundToo) {
  Planted cluster(3);
  cluster.data(3).settings.started_with[NodeId(9)] = {{"maxmemory", "1"}};
  EXPECT_TRUE(cluster.reports(3, "node 3 diverged"));
}

TEST(Divergence, WithoutAMajorityNeitherSideServesUntilOneDecides) {
  Planted cluster(3);
  cluster.simulation.crash(NodeId(3));
  cluster.spoil(2);
  ASSERT_TRUE(cluster.reports(1, "node 2 differs from node 1 at index"));
  ASSERT_TRUE(cluster.reports(2, "node 1 differs from node 2 at index"));
  EXPECT_THAT(cluster.errors(), HasSubstr("no majority has said yet which is right"));
  for (uint64_t id = 1; id <= 2; ++id) {
    ASSERT_TRUE(cluster.run_until([&] { return !cluster.status(id).ready; }));
    EXPECT_THAT(cluster.stale_get(id), HasSubstr("--accept-differing-replicas"));
  }
  cluster.simulation.start(NodeId(3));
  EXPECT_TRUE(cluster.reports(1, "node 2 diverged"));
  EXPECT_EQ(cluster.stale_get(1), "$5\r\nright\r\n");
}

TEST(Divergence, ANodeThatAcceptsADifferenceGoesOn) {
  Planted cluster(2);
  cluster.options.accepts_differences = true;
  cluster.restart(1);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.whole() && cluster.agree(); }));
  cluster.spoil(2);
  ASSERT_TRUE(cluster.reports(1, "differs"));
  cluster.simulation.run_for(seconds(10));
  EXPECT_FALSE(cluster.status(2).ready);
  EXPECT_TRUE(cluster.set(1, "key", "again"));
}

TEST(Divergence, ABuildWithAnotherFingerprintIsNamedWhenTheNodesMeet) {
  NodeCluster cluster(3);
  const auto install = [&](uint64_t id, uint64_t fingerprint) {
    cluster.options.fingerprint = fingerprint;
    cluster.restart(id);
    EXPECT_TRUE(cluster.becomes_whole());
    cluster.simulation.run_for(seconds(5));
    return cluster.control(1).status().divergence;
  };
  ASSERT_TRUE(cluster.becomes_whole());
  EXPECT_EQ(install(1, 7), "") << "versions without a fingerprint are not compared";
  EXPECT_EQ(install(2, 8), "node 2 runs a build that behaves differently");
  EXPECT_GT(cluster.lines_with("install the same package on all nodes"), 0);
  EXPECT_EQ(install(2, 7), "");
}

}  // namespace
}  // namespace coterie::node::testing
