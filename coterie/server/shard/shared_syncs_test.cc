// The groups of simulated nodes share their syncs.
#include <numeric>

#include "coterie/base/features.h"
#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/journal/journal_format.h"

namespace coterie::node {
namespace {

class LoadedCluster : public NodeCluster {
 public:
  explicit LoadedCluster(uint32_t groups, uint16_t level = feature_level_known)
      : NodeCluster(for_shards(3, 1, [level](NodeOptions& own) {
          own.replica.feature_level = level;
          own.log.wide_sectors = true;
        })) {
    EXPECT_TRUE(settles_after({.count = groups}));
    simulation.run_for(seconds(2));
  }

  // Clients of node 1 write new keys, each one at a time. Returns the syncs of all disks.
  uint64_t write(uint64_t keys, uint64_t clients = 50) {
    const uint64_t before = syncs();
    goal_ += keys;
    simulation.poke(NodeId(1), [this, clients] {
      for (uint64_t client = 0; client < clients; ++client) write_next(100 + client);
    });
    EXPECT_TRUE(run_until([this] { return answered_ == goal_; }));
    return syncs() - before;
  }
  void expect_all_keys() {
    std::vector<std::string> words{"del"};
    for (uint64_t i = 1; i <= goal_; ++i) words.push_back(std::to_string(i));
    EXPECT_EQ(ask(words), ":" + std::to_string(goal_) + "\r\n");
  }
  bool has_journal(uint64_t node) { return disk(node).exists(journal::journal_file); }

 private:
  uint64_t syncs() {
    return disk(1).counters().syncs + disk(2).counters().syncs + disk(3).counters().syncs;
  }
  void write_next(uint64_t client) {
    if (sent_ == goal_) return;
    at(1)->write(client, {"set", std::to_string(++sent_), "value"}, [=, this](const auto& reply) {
      EXPECT_EQ(reply, "+OK\r\n");
      ++answered_;
      write_next(client);
    });
  }

  uint64_t goal_ = 0, sent_ = 0, answered_ = 0;
};

// With three groups, each node leads one.
TEST(SharedSyncs, TwelveGroupsNeedAtMostTwiceThoseOfThree) {
  const auto syncs_with = [](uint32_t groups) {
    LoadedCluster cluster(groups);
    cluster.write(100);
    return cluster.write(1'000);
  };
  EXPECT_LE(syncs_with(12), 2 * syncs_with(3));
}

TEST(SharedSyncs, ANodeCountsItsRealSyncs) {
  LoadedCluster cluster(4);
  const auto uncounted = [&] {
    cluster.write(200);
    cluster.simulation.run_for(milliseconds(10));
    const auto& counts = cluster.node(1).sync_times().counts;
    return cluster.disk(1).counters().syncs - std::reduce(counts.begin(), counts.end());
  };
  const uint64_t before = uncounted();
  EXPECT_EQ(uncounted(), before);
}

TEST(SharedSyncs, AnOlderLevelHasNoJournal) {
  LoadedCluster cluster(3, first_level_of(Feature::baseline) - 1);
  cluster.write(500);
  EXPECT_FALSE(cluster.has_journal(1));
}

TEST(SharedSyncs, AllLosePowerAndOneJournalIsDamaged) {
  LoadedCluster cluster(3);
  cluster.write(500);
  for (const NodeId node : cluster.simulation.nodes()) {
    ASSERT_TRUE(cluster.has_journal(node.value));
    cluster.simulation.crash(node, {.survival = sim::Survival::none});
  }
  cluster.disk(1).mark_unreadable(journal::journal_file, journal::ring_offset, 1u << 20);
  for (const NodeId node : cluster.simulation.nodes()) cluster.simulation.start(node);
  const auto damaged = [&] {
    return std::ranges::count_if(cluster.node(1).held_groups(), [](const auto& group) {
      return group.second->status().role == "damaged";
    });
  };
  EXPECT_EQ(damaged(), 4);
  cluster.simulation.run_for(seconds(5));
  EXPECT_EQ(damaged(), 0);
  cluster.expect_all_keys();
}

}  // namespace
}  // namespace coterie::node
