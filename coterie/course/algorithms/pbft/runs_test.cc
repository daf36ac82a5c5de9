// Whole groups of PBFT: what a request costs, seeded runs with liars on a bad network, and that the
// checks notice when the assumptions are broken.
#include <gtest/gtest.h>

#include "coterie/course/algorithms/pbft/cluster/cluster.h"

namespace coterie::pbft {

namespace {

void expect_equal_states(const Cluster& cluster, const Group& group) {
  std::set<uint64_t> digests;
  for (NodeId node(1); group.is_replica(node); node = node.next()) {
    const Replica* replica = cluster.correct_replica(node);
    if (replica == nullptr) continue;
    digests.insert(digest_of(replica->state()));
    EXPECT_LE(replica->log_size(), group.window);
  }
  EXPECT_EQ(digests.size(), 1u);
}

TEST(PbftRuns, ARequestCostsFiveDelaysAndQuadraticallyManyMessages) {
  for (const size_t n : {4u, 5u, 7u, 10u}) {
    Cluster cluster({.replica = {{n}}});
    cluster.submit(0, "-80");
    cluster.simulator().run_for(milliseconds(10));
    EXPECT_EQ(cluster.answers().at(0).result, "20");
    EXPECT_EQ(cluster.answers().at(0).took, milliseconds(5));
    EXPECT_EQ(cluster.simulator().sent(), 2 * n * n - n + 1);
  }
}

TEST(PbftRuns, APrimaryThatRestartsEmptyCatchesUp) {
  const Group group{.checkpoint_interval = 4};
  Cluster cluster({.replica = {group}});
  for (int i = 0; i < 22; ++i) cluster.submit(0, "1");
  cluster.simulator().run_for(milliseconds(27));
  cluster.simulator().crash(NodeId(1));
  EXPECT_TRUE(cluster.run_until_answered(seconds(1)));
  cluster.simulator().restart(NodeId(1));
  cluster.simulator().run_for(milliseconds(100));
  EXPECT_EQ(cluster.correct_replica(NodeId(1))->state().service, "122");
  EXPECT_EQ(cluster.correct_replica(NodeId(1))->status().view, 1u);
}

TEST(PbftRuns, TheChecksNoticeTooManyLiarsAndStolenKeys) {
  const auto under = [](const LiarOptions& liar) {
    Cluster cluster({.liar = liar});
    cluster.submit(0, "-80"), cluster.submit(1, "-70");
    cluster.run_until_answered(seconds(1));
    return cluster.violations();
  };
  const std::set two{NodeId(1), NodeId(2)};
  EXPECT_GT(under({Lie::equivocation, two, {NodeId(4), NodeId(6)}}).disagreements, 0u);
  EXPECT_GT(under({Lie::wrong_result, two}).wrong_results, 0u);
  EXPECT_GT(under({Lie::impersonation, {NodeId(1)}, {}, true}).forgeries, 0u);
}

// Returns the view in which it ends.
uint64_t run_with_faults(Lie lie, uint64_t seed) {
  Random random(seed);
  constexpr size_t sizes[] = {4, 4, 4, 5, 7};
  const Group group{.replicas = sizes[seed % 5], .clients = 3, .checkpoint_interval = 1 + seed % 3};
  ClusterOptions options{{seed, {sim::Delay::pareto(milliseconds(2), 1.2, seconds(1)), 0.1, 0.05}},
                         {.group = group, .timeout = milliseconds(80)},
                         {lie}};
  while (options.liar.liars.size() < group.faulty)
    options.liar.liars.insert(NodeId(1 + random.below(3)));
  for (uint64_t i = 1; i <= group.replicas + group.clients; ++i)
    if (random.chance(0.5)) options.liar.second_side.insert(NodeId(i));
  Cluster cluster(options);
  auto& simulator = cluster.simulator();
  for (size_t i = 0; i < 18; ++i) cluster.submit(i % 3, std::to_string(random.between(-60, 60)));
  for (int i = 0; i < 12 && cluster.unanswered() > 0; ++i) {
    const NodeId node(1 + random.below(group.replicas));
    if (random.chance(0.4)) simulator.partition({node});
    if (random.chance(0.2)) simulator.pause(node);
    simulator.run_for(milliseconds(random.between(10, 300)));
    simulator.heal(), simulator.unpause(node);
  }
  simulator.set_path({});
  EXPECT_TRUE(cluster.run_until_answered(seconds(60)));
  simulator.run_for(milliseconds(300));
  EXPECT_FALSE(cluster.violations().any());
  expect_equal_states(cluster, group);
  return cluster.view();
}

TEST(PbftRuns, AgreesAndAnswersUnderEveryLie) {
  for (uint64_t lie = 0; lie <= static_cast<uint64_t>(Lie::false_history); ++lie) {
    uint64_t views = 0;
    for (uint64_t seed = 1; seed <= 40 && !HasFailure(); ++seed) {
      SCOPED_TRACE(fmt::format("lie {}, seed {}", lie, seed));
      views += run_with_faults(static_cast<Lie>(lie), 100 * lie + seed);
    }
    EXPECT_GT(views, 40u);
  }
}

}  // namespace

}  // namespace coterie::pbft
