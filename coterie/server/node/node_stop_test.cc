// A node can be stopped at any moment, and goes on from there: while it starts, while its cluster
// is bootstrapped, while a snapshot is made or received, while a new replica takes the place of a
// lost one. After every stop the power goes, too.
#include <map>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/host/testing/node_cluster.h"

namespace coterie::node::testing {
namespace {

// Stops a node after so many events of a cluster's first start. False: it had begun to serve
// before.
bool stop_in_first_start(uint64_t nodes, uint64_t events) {
  NodeCluster cluster(nodes);
  for (uint64_t i = 0; i < events; ++i) {
    if (cluster.leader() != 0 && cluster.agree()) return false;
    cluster.simulation.step();
  }
  const uint64_t stopped = 1 + events % nodes;
  EXPECT_TRUE(cluster.stop(stopped));
  cluster.simulation.start(NodeId(stopped));
  EXPECT_TRUE(cluster.becomes_whole());
  EXPECT_TRUE(cluster.set(stopped, "key", "value"));
  return !::testing::Test::HasFailure();
}

TEST(NodeStop, AtEveryEventOfAFirstStart) {
  for (const uint64_t nodes : {1, 3}) {
    uint64_t events = 0;
    while (stop_in_first_start(nodes, events)) ++events;
    EXPECT_GT(events, nodes * 30);
    EXPECT_FALSE(HasFailure()) << "after " << events << " events with " << nodes << " nodes";
  }
}

// Stops at random moments of a cluster to which things happen; what was acknowledged is kept.
class StopAtRandom {
 public:
  explicit StopAtRandom(uint64_t seed) : random_(seed), cluster_(3, seed) {
    cluster_.options.log.segment_bytes = 16u << 10;
    cluster_.options.replica.snapshot_log_bytes = 6u << 10;
    cluster_.options.replica.keep_log_bytes = 2u << 10;
    cluster_.restart_all();
  }

  void run(int rounds) {
    for (int round = 0; round < rounds && !::testing::Test::HasFailure(); ++round) {
      SCOPED_TRACE(::testing::Message() << "round " << round);
      ASSERT_TRUE(cluster_.becomes_whole());
      const uint64_t struck = 1 + random_.below(3);
      strike(struck);
      // The moment: some events later, in the node that was struck or in another.
      for (uint64_t events = random_.below(1'200); events > 0; --events) cluster_.simulation.step();
      const uint64_t stopped = random_.chance(0.7) ? struck : 1 + random_.below(3);
      ASSERT_TRUE(cluster_.stop(stopped));
      for (const uint64_t id : {1, 2, 3}) cluster_.disk(id).set_capacity(uint64_t{1} << 40);
      cluster_.simulation.start(NodeId(stopped));
      // A disk counts as full until its node has made a segment again.
      cluster_.simulation.run_for(milliseconds(500));
    }
    ASSERT_TRUE(cluster_.becomes_whole());
    for (const auto& [key, value] : acknowledged_) {
      const std::string reply = "$" + std::to_string(value.size()) + "\r\n" + value + "\r\n";
      ASSERT_EQ(cluster_.ask(1 + random_.below(3), {"get", key}), reply) << key;
    }
  }

 private:
  void write(uint64_t through, int count) {
    for (int i = 0; i < count; ++i) {
      const std::string key = "key" + std::to_string(random_.below(8));
      std::string value(random_.below(1'500), 'x');
      value += std::to_string(random_.next());
      ASSERT_TRUE(cluster_.set(through, key, value));
      acknowledged_[key] = value;
    }
  }

  void strike(uint64_t id) {
    const uint64_t other = 1 + id % 3;
    switch (random_.below(5)) {
      case 0:  // its disk is replaced
        return cluster_.restart_empty(id);
      case 1:  // it comes back after an unclean stop
        return cluster_.restart(id);
      case 2:  // and is so far behind that it needs a snapshot
        cluster_.simulation.crash(NodeId(id));
        write(other, 12);
        return cluster_.simulation.start(NodeId(id));
      case 3:  // snapshots and segments are made while it is stopped
        return write(id, 12);
      default:  // on a full disk
        write(other, 2);
        cluster_.disk(id).set_capacity(cluster_.disk(id).used_bytes() + random_.below(4'000));
        return write(other, 8);
    }
  }

  Random random_;
  NodeCluster cluster_;
  std::map<std::string, std::string> acknowledged_;
};

TEST(NodeStop, AtRandomMomentsNothingAcknowledgedIsLost) {
  for (uint64_t seed = 1; seed <= 100 && !HasFailure(); ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    StopAtRandom(seed).run(8);
  }
}

}  // namespace
}  // namespace coterie::node::testing
