// The plan for a node's memory, and how a cluster agrees on its ceiling.
#include "coterie/server/node/replica/memory_ceiling.h"

#include <gmock/gmock.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/data/memory_limits.h"

namespace coterie::node {
namespace {

constexpr uint64_t mib = 1 << 20;

TEST(MemoryPlan, LeavesRoomForTheErrorOfTheEstimateAndGrowsWithTheLimit) {
  uint64_t ceiling_before = 0;
  for (uint64_t limit = 32 * mib; limit < mib * mib; limit += limit / 7) {
    const MemoryPlan plan = plan_memory(limit);
    EXPECT_GT(plan.ceiling, ceiling_before) << limit;
    const uint64_t working = state::working_bytes(plan.ceiling, feature_level_known);
    EXPECT_LT(plan.ceiling / 100 * 115 + working, limit) << limit;
    EXPECT_GE(working, plan.request) << limit;
    // The data of an earlier level fit, even if their true estimate is twice as high.
    EXPECT_GE(plan.ceiling, 2 * plan.announced.cautious) << limit;
    ceiling_before = plan.ceiling;
  }
}

TEST(MemoryPlan, GivesMostOfANodeToTheData) {
  EXPECT_EQ(plan_memory(1024 * mib).announced.cautious, 192 * mib);
  EXPECT_EQ(plan_memory(1024 * mib).announced.bytes(), 672 * mib);
  EXPECT_EQ(plan_memory(4096 * mib).ceiling / mib, 3225u);
}

class MemoryCeiling : public ::testing::Test {
 protected:
  // The node starts with it from now on.
  void restart_with(uint64_t id, uint64_t ceiling) {
    cluster.options.replica.memory_ceiling = ceiling;
    cluster.restart(id);
    ASSERT_TRUE(cluster.becomes_whole());
  }
  bool comes_to(uint64_t ceiling) {
    return cluster.run_until([&] {
      return cluster.replica(1) != nullptr && cluster.agree() &&
             cluster.replica(1)->state().settings().memory_ceiling == ceiling;
    });
  }

  NodeCluster cluster{3};
};

TEST_F(MemoryCeiling, IsThatOfTheSmallestVoterEvenWhileItIsDown) {
  ASSERT_TRUE(cluster.becomes_whole());
  restart_with(1, 9 * mib);
  restart_with(2, 8 * mib);
  restart_with(3, 2 * mib);
  EXPECT_TRUE(comes_to(2 * mib));

  // The next leader has never heard of node 3.
  cluster.options.replica.memory_ceiling = 8 * mib;
  for (const uint64_t id : {3, 2, 1}) cluster.simulation.crash(NodeId(id));
  for (const uint64_t id : {1, 2}) cluster.simulation.start(NodeId(id));
  ASSERT_TRUE(cluster.elects());
  for (const char* key : {"1", "2", "3", "4", "5"})
    EXPECT_EQ(cluster.ask(1, {"setbit", key, "3600000", "1"}), ":0\r\n");
  EXPECT_THAT(cluster.ask(1, {"set", "b", "1"}), ::testing::StartsWith("-OOM"));

  cluster.simulation.start(NodeId(3));
  EXPECT_TRUE(comes_to(8 * mib));
  EXPECT_TRUE(cluster.set(1, "b", "1"));
}

TEST_F(MemoryCeiling, NarrowsTheWindowOfRepliesWithoutHoldingUpAPipeline) {
  ASSERT_TRUE(cluster.becomes_whole());
  restart_with(1, mib);
  ASSERT_TRUE(comes_to(mib));
  ASSERT_TRUE(cluster.set(2, "k", std::string(50'000, 'v')));
  cluster.at(2)->replies.clear();
  for (int i = 0; i < 40; ++i) cluster.post(2, {"get", "k"});
  ASSERT_TRUE(cluster.run_until([&] { return cluster.at(2)->replies.size() == 40; }, seconds(2)));
  for (const auto& [ticket, reply] : cluster.at(2)->replies)
    EXPECT_TRUE(reply.starts_with("$50000\r\n"));
}

TEST_F(MemoryCeiling, IsTheAnnouncedPercentageOfTheCautiousOne) {
  cluster.options.replica.memory_ceiling = 8 * mib;
  cluster.options.replica.ceiling_percent = 350;
  cluster.crash_all();
  cluster.start_all();
  EXPECT_TRUE(comes_to(28 * mib));
}

class TieringSwitch : public MemoryCeiling {
 protected:
  void SetUp() override { ASSERT_TRUE(cluster.becomes_whole()); }
  bool is_in_force_after_restarts(std::initializer_list<uint64_t> ids, bool with_flag) {
    cluster.options.replica.tiering.on = with_flag;
    for (const uint64_t id : ids) restart_with(id, mib);
    cluster.simulation.run_for(seconds(3));
    return cluster.replica(1)->state().settings().tiering;
  }
  void outgrow_memory() {
    for (int i = 0; i < 30; ++i)
      ASSERT_TRUE(cluster.set(1, std::to_string(i), std::to_string(i) + std::string(50'000, 'v')));
  }
};

TEST_F(TieringSwitch, ItBeginsOnlyWhenAllVotersHaveTheFlag) {
  EXPECT_FALSE(is_in_force_after_restarts({1, 2}, true));
  EXPECT_TRUE(is_in_force_after_restarts({3}, true));
}

TEST_F(TieringSwitch, ItLastsWhileOneVoterHasTheFlag) {
  ASSERT_TRUE(is_in_force_after_restarts({1, 2, 3}, true));
  ASSERT_TRUE(is_in_force_after_restarts({2, 3}, false));
  outgrow_memory();
  EXPECT_GT(cluster.replica(3)->tiering_status().stored_values, 0u);
}

TEST_F(TieringSwitch, WithoutAnyFlagItLastsUntilTheDataFit) {
  ASSERT_TRUE(is_in_force_after_restarts({1, 2, 3}, true));
  outgrow_memory();
  EXPECT_TRUE(is_in_force_after_restarts({1, 2, 3}, false));
  EXPECT_TRUE(cluster.set(1, "one", "more"));
  EXPECT_EQ(cluster.ask(1, {"flushall"}), "+OK\r\n");
  EXPECT_FALSE(is_in_force_after_restarts({}, false));
}

}  // namespace
}  // namespace coterie::node
