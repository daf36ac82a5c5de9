// Whole nodes in the simulator, one of which has its data changed behind the back of the log.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/divergence_test_util.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::node::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Optional;
using ::testing::StartsWith;

TEST(Divergence, EqualReplicasAgreeThroughSnapshotsAndRestarts) {
  Planted cluster(3);
  for (uint64_t round = 0; round < 6; ++round) {
    const NodeId down(1 + round % 3);
    cluster.simulation.crash(down);
    ASSERT_TRUE(cluster.run_until([&] { return cluster.leader() != 0; }));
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
  EXPECT_THAT(cluster.ask(bad, "incr", {"n"}), Optional(StartsWith("-CLUSTERDOWN not executed")));
  ASSERT_TRUE(cluster.run_until([&] { return cluster.leader() != 0 && cluster.leader() != bad; }));
  EXPECT_EQ(cluster.ask(good, "incr", {"n"}), ":1\r\n");

  // The others remind it after a restart, before it is ready.
  cluster.simulation.crash(NodeId(bad));
  cluster.simulation.start(NodeId(bad));
  EXPECT_FALSE(
      cluster.run_until([&] { return cluster.replica(bad) && cluster.status(bad).ready; }));
  EXPECT_THAT(cluster.status(bad).divergence, HasSubstr(finding));

  cluster.simulation.wipe(NodeId(bad));
  cluster.simulation.start(NodeId(bad));
  ASSERT_TRUE(cluster.run_until([&] { return cluster.whole() && cluster.status(bad).ready; }));
  EXPECT_EQ(cluster.stale_get(bad), "$5\r\nright\r\n");
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(cluster.status(id).divergence, "");
}

TEST(Divergence, AClientThatWasWaitingGetsNoWrongReply) {
  Planted cluster(3);
  Ticket ticket = 0;
  const std::vector<std::string_view> args{"queue", "0"};
  cluster.simulation.poke(NodeId(2), [&] {
    ticket = cluster.at(2)->node()->write(*state::find_command("blpop"), 0, args);
  });
  cluster.spoil(2);
  ASSERT_TRUE(cluster.reports(2, "node 2 diverged"));
  EXPECT_EQ(cluster.ask(1, "rpush", {"queue", "job"}), ":1\r\n");
  ASSERT_TRUE(cluster.run_until([&] { return cluster.at(2)->replies.contains(ticket); }));
  EXPECT_THAT(cluster.at(2)->replies[ticket], StartsWith("-UNKNOWN"));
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
  cluster.simulation.crash(NodeId(1));
  cluster.simulation.start(NodeId(1));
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
    cluster.simulation.crash(NodeId(id));
    cluster.simulation.start(NodeId(id));
    EXPECT_TRUE(cluster.run_until([&] { return cluster.whole(); }));
    cluster.simulation.run_for(seconds(5));
    return cluster.at(1)->node()->status().divergence;
  };
  ASSERT_TRUE(cluster.run_until([&] { return cluster.whole(); }));
  EXPECT_EQ(install(1, 7), "") << "versions without a fingerprint are not compared";
  EXPECT_EQ(install(2, 8), "node 2 runs a build that behaves differently");
  EXPECT_THAT(cluster.simulation.log_lines(),
              ::testing::Contains(::testing::Field(
                  &sim::LogLine::text, HasSubstr("install the same package on all nodes"))));
  EXPECT_EQ(install(2, 7), "");
}

}  // namespace
}  // namespace coterie::node::testing
