// Coordinator and workers together: whatever fails, the words are counted as one machine counts them.
#include "coterie/course/algorithms/mapreduce/node.h"

#include <gtest/gtest.h>

#include "coterie/tools/sim/message_simulator.h"

namespace coterie::mapreduce {
namespace {

// Six workers in three racks, twelve blocks, six partitions.
struct Cluster {
  explicit Cluster(uint64_t seed = 1) : simulator({.seed = seed}), random(seed) {
    for (const NodeId id : racks.all()) workers[id] = {id, racks.coordinator(), word_count(), 6};
    for (uint32_t block = 0; block < options.blocks; ++block) {
      std::string text;
      for (int i = 0; i < 10; ++i) {
        const std::string word = std::to_string(random.below(30));
        expected[word] += 1;
        text += word + " ";
      }
      for (const NodeId id : place_block(racks, random)) workers[id].disk[block] = block_of(text);
    }
    simulator.on_effects([this](NodeId, const Effects& out) { observe(out); });
  }

  void observe(const Effects& out) {
    for (const auto& [partition, records] : out.committed) {
      options.committed.insert(partition);
      for (const Record& record : records) counted[record.key] += number_in(record.value);
    }
    for (const auto& [to, message] : out.messages) {
      const auto* assign = std::get_if<Assign>(&message);
      if (assign != nullptr && assign->task.is_map())
        map_was_local[assign->attempt] = assign->sources[0] == to;
    }
  }

  void start() {
    for (const NodeId id : racks.all()) {
      simulator.add(id, [this](NodeId self, Now now) {
        workers[self].incarnation += 1;
        return Node{Worker(workers[self], now)};
      });
    }
    simulator.add(racks.coordinator(), [this](NodeId, Now now) {
      options.incarnation += 1;
      return Node{Coordinator(options, now)};
    });
  }

  void crash(NodeId id) {
    if (id != racks.coordinator()) workers[id].disk = simulator.machine(id).worker().disk();
    simulator.crash(id);
  }

  const Coordinator& coordinator() const {
    return simulator.machine(racks.coordinator()).coordinator();
  }

  // The second at which it ends.
  double finish() {
    EXPECT_TRUE(simulator.run_until([&] { return coordinator().finished(); }, seconds(1000)));
    const Duration end = simulator.now() - Instant{};
    simulator.run_for(seconds(30));
    EXPECT_EQ(counted, expected);
    for (uint32_t block = 0; block < options.blocks; ++block)
      EXPECT_GE(coordinator().holders(block).size(), 3u);
    return end.seconds();
  }

  const Racks racks{3, 2};
  CoordinatorOptions options{racks, 12, 6};
  std::map<NodeId, WorkerOptions> workers;
  sim::MessageSimulator<Node> simulator;
  Random random;
  std::map<std::string, uint64_t> expected, counted;
  std::map<Serial, bool> map_was_local;
};

TEST(MapReduce, EachBlockIsMappedOnceAndMostlyWhereItIs) {
  Cluster cluster;
  cluster.start();
  EXPECT_NEAR(cluster.finish(), 30, 0.1);
  EXPECT_EQ(cluster.map_was_local.size(), 12u);
  std::erase_if(cluster.map_was_local, [](const auto& one) { return one.second; });
  EXPECT_LE(cluster.map_was_local.size(), 2u);
}

TEST(MapReduce, BackupTasksOvertakeAStraggler) {
  for (const bool backups : {false, true}) {
    Cluster cluster;
    cluster.options.backup_tasks = backups;
    cluster.workers[NodeId(2)].task_time = seconds(100);
    cluster.start();
    EXPECT_NEAR(cluster.finish(), backups ? 53 : 200, 1);
  }
}

TEST(MapReduce, ARackDiesJustBeforeTheShuffle) {
  Cluster cluster;
  cluster.start();
  ASSERT_TRUE(cluster.simulator.run_until([&] { return cluster.coordinator().tasks_done() == 12; },
                                          seconds(21)));
  cluster.crash(NodeId(1)), cluster.crash(NodeId(2));
  cluster.finish();
  EXPECT_EQ(cluster.map_was_local.size(), 16u) << "its four finished tasks run again";
  for (uint32_t block = 0; block < 12; ++block)
    EXPECT_EQ(cluster.coordinator().holders(block).size(), 3u);
}

TEST(MapReduce, ARestartedCoordinatorKeepsWhatWasMapped) {
  Cluster cluster;
  cluster.start();
  cluster.simulator.run_for(seconds(25));
  cluster.crash(cluster.racks.coordinator());
  cluster.simulator.restart(cluster.racks.coordinator());
  cluster.finish();
  EXPECT_EQ(cluster.map_was_local.size(), 12u);
}

TEST(MapReduce, CorruptCopiesAreNotCounted) {
  Cluster cluster;
  for (const uint64_t id : {1u, 3u}) {
    for (auto& [number, block] : cluster.workers[NodeId(id)].disk) block.text[0] = 'x';
  }
  cluster.start();
  cluster.finish();
}

TEST(MapReduce, WithoutOneBlockNothingIsCommitted) {
  Cluster cluster;
  for (auto& [id, worker] : cluster.workers) worker.disk.erase(5);
  cluster.start();
  cluster.simulator.run_for(seconds(200));
  EXPECT_EQ(cluster.coordinator().tasks_done(), 11u);
  EXPECT_TRUE(cluster.counted.empty());
}

TEST(MapReduce, CountsRightUnderLossDuplicatesPartitionsAndCrashes) {
  for (uint64_t seed = 1; seed <= 300 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Cluster cluster(seed);
    auto& simulator = cluster.simulator;
    simulator.set_path({sim::Delay::exponential(milliseconds(1), seconds(1)), 0.1, 0.2});
    for (auto& [id, worker] : cluster.workers)
      worker.task_time = seconds(cluster.random.between(2, 30));
    cluster.start();
    for (int fault = 0; fault < 10; ++fault) {
      const NodeId id(1 + cluster.random.below(7));
      const bool crashes = cluster.random.chance(0.5);
      crashes ? cluster.crash(id) : simulator.partition({id, NodeId(1)});
      simulator.run_for(milliseconds(cluster.random.between(1, 20'000)));
      crashes ? simulator.restart(id) : simulator.heal();
      simulator.run_for(milliseconds(cluster.random.between(1, 20'000)));
    }
    simulator.set_path({});
    cluster.finish();
  }
}

}  // namespace
}  // namespace coterie::mapreduce
