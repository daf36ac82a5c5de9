// The record of the entry that is being applied, in a process that starts its node more than once.
#include "coterie/server/serve/memory/memory_guard.h"

#include <filesystem>
#include <iterator>

#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/net/testing/loop_for_test.h"

namespace coterie::server {
namespace {

class GuardedNode : public ::testing::Test {
 protected:
  void SetUp() override {
    guard_.fit(options_);
    ASSERT_TRUE(cluster_.run_until(
        [&] { return cluster_.whole() && cluster_.control(1).not_ready_reason().empty(); }));
  }
  void start() { guard_.start(cluster_.simulation.node(NodeId(1)), scratch_.path(), false); }
  void serve_for(Duration time) {
    for (const Instant end = now_ + time; now_ < end; now_ = now_ + milliseconds(10))
      guard_.watch(cluster_.simulation.node(NodeId(1)), cluster_.node(1).groups(), now_);
  }
  bool applying_touches_the_file() {
    const std::string before = world::text_of_file(scratch_.path("applying"));
    options_.applying->index = 7;
    const bool touched = world::text_of_file(scratch_.path("applying")) != before;
    options_.applying->index = 0;
    return touched;
  }

  world::ScratchDir scratch_;
  NodeCluster cluster_{1};
  MemoryGuard guard_{1u << 30};
  node::ReplicaOptions options_;
  Instant now_{0};
};

TEST_F(GuardedNode, FollowsEachEntryOnlyForAWhileAfterEveryStart) {
  for (int run = 1; run <= 2; ++run) {
    start();
    EXPECT_TRUE(applying_touches_the_file()) << run;
    serve_for(seconds(10));
    EXPECT_FALSE(applying_touches_the_file()) << run;
  }
}

TEST(CrashRecord, NamesTheDataGroupWhoseEntryIsToBeSkipped) {
  const std::string line = describe({(uint64_t{3} << node::Applying::index_bits) + 7, 0, 2});
  EXPECT_NE(line.find("entry 7 of group 3 "), std::string::npos) << line;
  EXPECT_NE(line.find("--group 3 --skip-entry 7`"), std::string::npos) << line;
  EXPECT_NE(describe({7, 0, 2}).find("--skip-entry 7`"), std::string::npos);
}

TEST_F(GuardedNode, LeavesNoFileOpenFromAnEarlierStart) {
  const auto descriptors = [] {
    return std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {});
  };
  start();
  const auto before = descriptors();
  start();
  EXPECT_EQ(descriptors(), before);
}

}  // namespace
}  // namespace coterie::server
