// One shard moves among three nodes. After every step at most one serves it, with all that was
// acknowledged.
#include "coterie/course/algorithms/placement/shard_server.h"

#include <gtest/gtest.h>

#include "coterie/tools/sim/message_simulator.h"

namespace coterie::placement {
namespace {

using Status = Reply::Status;
constexpr NodeId a(1), b(2), c(3);

struct Cluster {
  explicit Cluster(const sim::MessageSimulatorOptions& options = {}) : simulator(options) {
    for (const NodeId id : {a, b, c}) {
      disks[id] = {.owner = a};
      simulator.add(id, [this](NodeId self, Now now) {
        return ShardServer({.self = self, .batch_keys = 2, .resend = milliseconds(10)},
                           {disks[self]}, now);
      });
    }
    simulator.on_effects([this](NodeId id, const ShardServer::Effects& out) {
      disks[id] = simulator.machine(id).shards()[0];
      moves += out.acquired.size();
      for (const auto& sent : out.messages)
        if (const auto* one = std::get_if<Reply>(&sent.message)) reply = *one;
      EXPECT_LE(owners(), 1);
    });
  }

  int owners() {
    int count = 0;
    for (const auto& [id, shard] : disks) {
      if (shard.owner != id) continue;
      count += 1;
      for (const auto& [key, version] : acknowledged)
        EXPECT_TRUE(shard.entries.contains(key) && shard.entries.at(key).version >= version);
    }
    return count;
  }
  Reply ask(NodeId node, const Request& request) {
    reply = {.status = Status::try_again};  // if the node is down
    simulator.input(node, Received<ShardServer::Message>{c, request});
    return reply;
  }
  Status write(NodeId node, uint64_t key) {
    const Status status = ask(node, {0, 0, std::to_string(key), Versioned{++writes, "v"}}).status;
    if (status == Status::done) acknowledged[std::to_string(key)] = writes;
    return status;
  }

  sim::MessageSimulator<ShardServer> simulator;
  std::map<NodeId, Shard> disks;
  std::map<std::string, uint64_t> acknowledged;
  Reply reply;
  uint64_t writes = 0, moves = 0;
};

TEST(ShardServer, CopiesAgainWhatIsWrittenDuringAMoveAndThenRedirects) {
  Cluster cluster;
  for (uint64_t key = 0; key < 6; ++key) cluster.write(a, key);
  cluster.simulator.input(a, MoveShard{0, b});
  EXPECT_EQ(cluster.write(a, 0), Status::done);
  EXPECT_EQ(cluster.write(b, 0), Status::moved);
  cluster.simulator.run_for(seconds(1));
  EXPECT_EQ(cluster.ask(a, {0, 0, "0"}).owner, b);
  EXPECT_EQ(cluster.ask(b, {0, 0, "0"}).stored.version, 7u);
  EXPECT_EQ(cluster.ask(b, {0, 0, "0", Versioned{1, "old"}}).stored.value, "v");
  EXPECT_EQ(cluster.ask(b, {0, 1, "0"}).status, Status::no_such_shard);
  EXPECT_TRUE(cluster.disks[a].entries.empty());
}

TEST(ShardServer, KeepsServingWhileTheTargetIsDown) {
  Cluster cluster;
  cluster.simulator.crash(b);
  cluster.simulator.input(a, MoveShard{0, b});
  cluster.simulator.run_for(seconds(1));
  EXPECT_EQ(cluster.write(a, 0), Status::done);
  cluster.simulator.restart(b);
  cluster.simulator.run_for(seconds(1));
  EXPECT_EQ(cluster.write(b, 1), Status::done);
}

TEST(ShardServer, AMoveEndsThoughWritesOutrunIt) {
  Cluster cluster;
  cluster.simulator.input(a, MoveShard{0, b});
  std::set<Status> seen;
  for (uint64_t key = 0; key < 200; ++key) {
    seen.insert(cluster.write(a, key));
    cluster.simulator.run_for(microseconds(250));
  }
  EXPECT_EQ(seen, (std::set{Status::done, Status::try_again, Status::moved}));
}

TEST(ShardServer, LosesNothingUnderLossDuplicationPartitionsAndCrashes) {
  uint64_t moves = 0;
  for (uint64_t seed = 1; seed <= 100 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Cluster cluster({seed, {sim::Delay::pareto(milliseconds(1), 0.8, seconds(1)), 0.15, 0.3}});
    auto& simulator = cluster.simulator;
    Random random(seed);
    for (int i = 0; i < 600; ++i) {
      const NodeId node(1 + random.below(3));
      if (!simulator.running(node)) simulator.restart(node);
      cluster.write(node, random.below(6));
      if (random.chance(0.5)) simulator.input(node, MoveShard{0, NodeId(1 + random.below(3))});
      if (random.chance(0.05)) simulator.crash(node);
      if (random.chance(0.02)) simulator.partition({node});
      if (random.chance(0.1)) simulator.heal();
      simulator.run_for(milliseconds(3));
    }
    simulator.heal();
    for (const NodeId id : {a, b, c})
      if (!simulator.running(id)) simulator.restart(id);
    simulator.run_for(seconds(10));
    EXPECT_EQ(cluster.owners(), 1);
    EXPECT_FALSE(simulator.step()) << "a move has not ended";
    moves += cluster.moves;
  }
  EXPECT_GT(moves, 1000u);
}

}  // namespace
}  // namespace coterie::placement
