// Whole nodes whose snapshots are increments.
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/tools/sim/run_length_codec.h"

namespace coterie::node {
namespace {

constexpr size_t increment_bytes_max = 12'000;  // 3 % of the data

// It has 400 KB of keys, all in a whole snapshot.
class IncrementCluster : public NodeCluster {
 public:
  explicit IncrementCluster(uint64_t nodes, bool compresses = false, uint64_t seed = 1)
      : NodeCluster(nodes, seed) {
    options.replica.increments = {.data_bytes_least = 0, .files_max = 8};
    options.replica.snapshot_log_bytes = 1u << 30;
    if (compresses) options.replica.codec = &sim::run_length_codec();
    restart_all();
    EXPECT_TRUE(run_until([&] { return whole() && replica(1)->state().has(Feature::baseline); }));
    for (int i = 0; i < 200; ++i) write(i);
    for (uint64_t id = 1; id <= nodes; ++id) save(id);
  }

  void write(int key) {
    std::string value;
    while (value.size() < 2'000) value += std::to_string(++numbers_);
    ASSERT_TRUE(set(leader(), std::to_string(key), value));
  }
  void begin_saving(uint64_t id) {
    post(id, [](Node& node) { return *node.save(); });
  }
  void save(uint64_t id) {
    ASSERT_TRUE(comes_to_agree());
    const Index applied = replica(id)->state().applied();
    begin_saving(id);
    ASSERT_TRUE(run_until([&] { return replica(id)->raft().snapshot().index >= applied; }));
    simulation.run_for(milliseconds(100));
  }
  // Enough writes of a few keys that the log before them is dropped.
  void go_on(int deleted) {
    for (int i = 0; i < 80; ++i) write(i % 2);
    ask(leader(), {"del", std::to_string(deleted)});
    save(leader());
  }
  std::vector<std::string> files(uint64_t id) { return NodeCluster::files(id, ".snap"); }
  size_t newest_bytes(uint64_t id) { return disk(id).content(files(id).back()).size(); }
  // 1 MB, in all snapshots.
  void add_list() {
    for (int i = 0; i < 10; ++i) {
      std::vector<std::string> words{"rpush", "list"};
      while (words.size() < 1'002)
        words.push_back(std::to_string(++numbers_) + std::string(90, 'e'));
      ASSERT_NE(ask(leader(), words), NodeCluster::no_answer);
    }
    for (uint64_t id = 1; id <= options.named.size(); ++id) save(id);
  }

 private:
  uint64_t numbers_ = 0;
};

TEST(NodeIncrements, TheFilesAreReplacedWhenTheyAreManyOrOutdated) {
  IncrementCluster cluster(1);
  for (size_t files = 2; files <= cluster.options.replica.increments.files_max; ++files) {
    cluster.write(0);
    cluster.save(1);
    ASSERT_EQ(cluster.files(1).size(), files);
    ASSERT_LT(cluster.newest_bytes(1), increment_bytes_max);
    if (files == 5) cluster.restart(1);
    ASSERT_TRUE(cluster.becomes_whole());
  }
  cluster.write(0);
  cluster.save(1);
  EXPECT_EQ(cluster.files(1).size(), 1u);
  for (const int first : {0, 30}) {
    for (int i = 0; i < 30; ++i) cluster.write(first + i);
    cluster.save(1);
    EXPECT_EQ(cluster.files(1).size(), first == 0 ? 2u : 1u);
  }
}

TEST(NodeIncrements, HoldOnlyWhatHasChangedInALargeList) {
  IncrementCluster cluster(1);
  cluster.add_list();
  for (int i = 0; i < 4; ++i) {
    cluster.ask(1, {"lpop", "list", "50"});
    cluster.ask(1, {"rpush", "list", "last"});
    cluster.save(1);
    EXPECT_LT(cluster.newest_bytes(1), 70'000u);
  }
  cluster.restart(1);
  EXPECT_EQ(cluster.ask(1, {"llen", "list"}), ":9804\r\n");
}

TEST(NodeIncrements, OldPartsFromTheLeaderUndoAnErasure) {
  IncrementCluster cluster(3);
  cluster.add_list();
  const uint64_t away = cluster.follower();
  const auto erased_ms = [&] { return cluster.control(away).erased_ms(); };
  cluster.simulation.poke(NodeId(away), [&] { cluster.control(away).erase(5); });
  ASSERT_TRUE(cluster.run_until([&] { return erased_ms() == 5; }, seconds(60)));
  cluster.restart(away);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.whole() && erased_ms() == 5; }));
  cluster.write(0);
  cluster.ask(away, {"lpop", "list"});
  cluster.save(away);
  cluster.simulation.partition({NodeId(away)});
  for (const int deleted : {101, 102, 103}) {
    cluster.ask(cluster.leader(), {"lpop", "list", "150"});
    for (int i = 0; i < 80; ++i) cluster.write(i % 2);
    cluster.ask(cluster.leader(), {"del", std::to_string(deleted)});
    cluster.begin_saving(cluster.leader());
    cluster.simulation.run_for(seconds(3));
  }
  cluster.simulation.heal();
  ASSERT_TRUE(cluster.becomes_whole());
  EXPECT_EQ(erased_ms(), 0);
  cluster.ask(away, {"rpop", "list"});
  cluster.save(away);
  const Index saved = cluster.replica(away)->raft().snapshot().index;
  cluster.restart(away);
  ASSERT_NE(cluster.replica(away), nullptr);
  EXPECT_EQ(cluster.replica(away)->raft().snapshot().index, saved);
}

TEST(NodeIncrements, AnErasureWaitsForTheRepliesThatAreKeptForANode) {
  IncrementCluster cluster(3);
  const uint64_t leader = cluster.leader(), away = cluster.follower();
  ASSERT_TRUE(cluster.set(away, "key", "a secret"));
  ASSERT_NE(cluster.ask(away, {"getdel", "key"}), NodeCluster::no_answer);
  cluster.simulation.crash(NodeId(away));
  cluster.simulation.poke(NodeId(leader), [&] { cluster.control(leader).erase(5); });
  ASSERT_TRUE(
      cluster.run_until([&] { return cluster.control(leader).erased_ms() == 5; }, seconds(90)));
  for (const std::string& name : cluster.disk(leader).names())
    EXPECT_EQ(cluster.disk(leader).content(name).find("a secret"), std::string::npos) << name;
}

TEST(NodeIncrements, AnErasureWaitsForTheEntriesThatAFullDiskHoldsBack) {
  IncrementCluster cluster(3);
  const uint64_t leader = cluster.leader(), full = cluster.follower();
  cluster.fill_disk(full);
  const Replica& replica = *cluster.replica(full);
  const auto waiting = [&] {
    return static_cast<int64_t>(replica.state().applied().value -
                                replica.raft().durable_index().value);
  };
  for (int i = 0; i < 200 && waiting() < 3; ++i) cluster.write(0);
  ASSERT_TRUE(cluster.set(leader, "key", "a secret"));
  ASSERT_NE(cluster.ask(leader, {"del", "key"}), NodeCluster::no_answer);
  cluster.simulation.poke(NodeId(full), [&] { cluster.control(full).erase(5); });
  cluster.simulation.run_for(seconds(20));  // nothing else holds it up so long
  ASSERT_GT(waiting(), 2);
  cluster.disk(full).set_capacity(1u << 30);
  ASSERT_TRUE(
      cluster.run_until([&] { return cluster.control(full).erased_ms() == 5; }, seconds(90)));
  for (const std::string& name : cluster.disk(full).names())
    EXPECT_EQ(cluster.disk(full).content(name).find("a secret"), std::string::npos) << name;
}

TEST(NodeIncrements, PowerCutsLoseNothingAndDeletedKeysStayAway) {
  IncrementCluster cluster(1);
  for (int i = 0; i < 60; ++i) {
    ASSERT_EQ(cluster.ask(1, {"del", std::to_string(i)}), ":1\r\n");
    cluster.begin_saving(1);
    cluster.simulation.run_for(microseconds(int64_t{10} * i * i));
    cluster.restart(1);
    ASSERT_EQ(cluster.ask(1, {"dbsize"}), ":" + std::to_string(199 - i) + "\r\n");
  }
}

TEST(NodeIncrements, AReturningFollowerReceivesOnlyWhatHasChanged) {
  for (const bool compresses : {false, true}) {
    IncrementCluster cluster(3, compresses);
    const uint64_t away = cluster.follower();
    cluster.go_on(100);
    cluster.write(500);
    cluster.save(away);
    cluster.simulation.crash(NodeId(away));
    for (const int deleted : {101, 500, 102}) cluster.go_on(deleted);
    for (int starts = 0; starts < 2; ++starts) {
      cluster.restart(away);
      ASSERT_TRUE(cluster.becomes_whole());
      EXPECT_EQ(cluster.files(away).size(), 3u);
      EXPECT_LT(cluster.newest_bytes(away), 4 * increment_bytes_max);
    }
  }
}

TEST(NodeIncrements, AFollowerWithADamagedBaseReceivesEverything) {
  for (const bool compresses : {false, true}) {
    IncrementCluster cluster(3, compresses);
    const uint64_t victim = cluster.follower();
    cluster.go_on(100);
    cluster.save(victim);
    cluster.disk(victim).flip_bit(cluster.files(victim).front(), 1'000, 0);
    for (int starts = 0; starts < 2; ++starts) {
      cluster.restart(victim);
      ASSERT_TRUE(cluster.becomes_whole());
      EXPECT_GT(cluster.newest_bytes(victim), 300'000u);
    }
  }
}

TEST(NodeIncrements, ALeaderThatCannotReadItsBaseMakesAWholeSnapshot) {
  IncrementCluster cluster(3);
  const uint64_t leader = cluster.leader(), empty = cluster.follower();
  cluster.go_on(100);
  cluster.disk(leader).flip_bit(cluster.files(leader).front(), 1'000, 0);
  cluster.simulation.wipe(NodeId(empty));
  cluster.restart(empty);
  EXPECT_TRUE(cluster.becomes_whole());
  EXPECT_EQ(cluster.files(leader).size(), 1u);
}

}  // namespace
}  // namespace coterie::node
