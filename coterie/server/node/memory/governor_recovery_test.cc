// A whole node, whose heap is modelled: each new key takes a mebibyte, and a pass frees what is scattered.
#include <algorithm>
#include <cstdlib>

#include <gmock/gmock.h>

#include "coterie/base/out_of_memory.h"
#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/node/messages/allocator.h"
#include "coterie/server/state/data/cluster_settings.h"

namespace coterie::node {
namespace {

class ScatteredHeap : public ::testing::Test, public Allocator {
 protected:
  void SetUp() override {
    cluster.options.allocator = this;
    cluster.options.replica.snapshot_step_bytes_max = 64;
    cluster.restart(1);
    ASSERT_TRUE(cluster.becomes_whole());
    ASSERT_TRUE(cluster.set(1, "old", "pins its page"));
    // A snapshot takes many turns for it.
    cluster.ask(
        1, {"eval", "for i = 1, 3000 do redis.call('rpush', 'long', ('v'):rep(300)) end", "0"});
    keys = &cluster.replica(1)->state();
  }

  uint64_t limit_bytes() const override { return limit; }
  uint64_t turnover_bytes() const override { return keys == nullptr ? 0 : keys->keys() << 20; }
  // The gaps appear with the first new key, so that no pass between turns gets to them.
  HeapUse measure() override {
    const uint64_t used = turnover_bytes(), gaps = used > (old_keys << 20) ? scattered : 0;
    peak = std::max(peak, used + gaps);
    return {.taken = used + gaps, .allocated = used, .scattered = gaps};
  }
  void return_unused() override {}
  void allow_huge_pages(bool /*allowed*/) override {}
  void* better_place(const void* piece, size_t bytes) override {
    if (std::string_view(static_cast<const char*>(piece), bytes).find("pins its page") !=
        std::string_view::npos)
      scattered = 0;
    moving_bytes = bytes;
    return allocate_or_stop(bytes);
  }
  void vacate(void* piece) override {
    std::fill_n(static_cast<volatile char*>(piece), std::exchange(moving_bytes, 0), 'Z');
    std::free(piece);
  }

  void write_in_one_entry() {
    for (unsigned i = 0; i < new_keys; ++i) cluster.at(1)->write({"set", std::to_string(i), "v"});
  }
  void expect_all_keys_within_the_limit() {
    ASSERT_TRUE(
        cluster.run_until([&] { return keys->keys() == old_keys + new_keys && scattered == 0; }));
    EXPECT_LT(peak, limit);
    EXPECT_EQ(cluster.ask(1, {"get", "old"}), "$13\r\npins its page\r\n");
  }

  static constexpr unsigned old_keys = 2, new_keys = 140;
  uint64_t limit = 256u << 20, scattered = 140u << 20, peak = 0;
  size_t moving_bytes = 0;
  const state::State* keys = nullptr;
  NodeCluster cluster{1};
};

TEST_F(ScatteredHeap, IsRecoveredBetweenTheRequestsOfOneEntry) {
  cluster.simulation.poke(NodeId(1), [&] { write_in_one_entry(); });
  expect_all_keys_within_the_limit();
}

TEST_F(ScatteredHeap, IsRecoveredBeforeAScriptKeepsACopyOfTheKeys) {
  scattered = 120u << 20;  // the first 64 keys fit
  cluster.post(1, {"eval", "for i = 1, ARGV[1] do redis.call('set', i, 'v') end", "0",
                   std::to_string(new_keys)});
  expect_all_keys_within_the_limit();
}

TEST_F(ScatteredHeap, ASnapshotThatPinsItIsGivenUpAtTheLastMoment) {
  const auto is_frozen = [&] {
    return cluster.replica(1)->snapshotter().files().holds_frozen_state();
  };
  const auto saving = cluster.send(1, [&](Node& node) {
    const Ticket ticket = *node.save();
    write_in_one_entry();
    return ticket;
  });
  ASSERT_TRUE(cluster.run_until(is_frozen));
  expect_all_keys_within_the_limit();
  EXPECT_THAT(cluster.await(saving), ::testing::HasSubstr("memory is short"));
}

TEST_F(ScatteredHeap, TheCeilingFollowsALimitThatChanges) {
  for (const uint64_t mebibytes : {200, 900}) {
    limit = mebibytes << 20;
    EXPECT_TRUE(cluster.run_until(
        [&] { return keys->settings().memory_ceiling == plan_memory(limit).ceiling; }));
  }
}

}  // namespace
}  // namespace coterie::node
