// The governor of a node that holds several groups.
#include <cstdlib>
#include <set>

#include "coterie/base/out_of_memory.h"
#include "coterie/server/host/testing/node_cluster.h"

namespace coterie::shard::testing {
namespace {

// Reports what the test says, moves every piece, and notes the values that it has seen.
class ScriptedAllocator final : public node::Allocator {
 public:
  uint64_t limit_bytes() const override { return 1u << 30; }
  node::HeapUse measure() override { return use; }
  uint64_t turnover_bytes() const override { return 0; }
  void return_unused() override { use.taken -= std::exchange(use.unused, 0); }
  void allow_huge_pages(bool allowed) override { huge_pages = allowed; }
  void* better_place(const void* piece, size_t bytes) override {
    const std::string_view content(static_cast<const char*>(piece), bytes);
    if (const size_t at = content.find("moved:"); at != std::string_view::npos)
      moved.emplace(content.substr(at, 8));
    return allocate_or_stop(bytes);
  }
  void vacate(void* piece) override { std::free(piece); }

  node::HeapUse use;
  bool huge_pages = true;
  std::set<std::string> moved;
};

class GovernedNode : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(nodes.settles_after({.count = 3})); }
  bool all_groups_come_to(node::MemoryPressure pressure) {
    return nodes.run_until([&] {
      return std::ranges::all_of(nodes.node(1).held_groups(), [&](const auto& one) {
        return one.second->pressure() == pressure;
      });
    });
  }

  ScriptedAllocator allocator;
  NodeCluster nodes{for_shards(1, 1, [this](auto& options) { options.allocator = &allocator; })};
};

TEST_F(GovernedNode, ReturnsUnusedPagesBeforeItReportsPressure) {
  allocator.use = {.taken = 1'000u << 20, .allocated = 500u << 20, .unused = 500u << 20};
  ASSERT_TRUE(nodes.run_until([&] { return allocator.use.unused == 0; }));
  EXPECT_EQ(nodes.node(1).memory_pressure(), node::MemoryPressure::none);
}

TEST_F(GovernedNode, TellsAllGroupsAndStillDeletesUnderCriticalPressure) {
  allocator.use = {.taken = 1'000u << 20, .allocated = 1'000u << 20};
  ASSERT_TRUE(all_groups_come_to(node::MemoryPressure::critical));
  EXPECT_FALSE(allocator.huge_pages);
  EXPECT_EQ(nodes.ask({"del", "first"}), ":1\r\n");
  allocator.use = {};
  EXPECT_TRUE(all_groups_come_to(node::MemoryPressure::none));
}

TEST_F(GovernedNode, DefragmentsAllGroupsInOnePass) {
  for (int i = 10; i < 40; ++i)
    ASSERT_EQ(nodes.ask({"set", std::to_string(i), "moved:" + std::to_string(i)}), "+OK\r\n");
  allocator.use = {.taken = 400u << 20, .allocated = 100u << 20, .scattered = 300u << 20};
  ASSERT_TRUE(
      nodes.run_until([&] { return nodes.node(1).status().memory.defragmentation_passes == 1; }));
  EXPECT_EQ(allocator.moved.size(), 30u);
  EXPECT_EQ(nodes.ask({"get", "17"}), "$8\r\nmoved:17\r\n");
}

}  // namespace
}  // namespace coterie::shard::testing
