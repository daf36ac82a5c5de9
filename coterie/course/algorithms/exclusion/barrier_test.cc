// Barriers: nobody passes early, whatever is repeated, lost or restarted, and nobody waits for ever.
#include "coterie/course/algorithms/exclusion/barrier.h"

#include <gtest/gtest.h>

#include "coterie/tools/sim/message_simulator.h"

namespace coterie::exclusion {

namespace {

const BarrierOptions three{NodeId(1), {NodeId(1), NodeId(2), NodeId(3)}};

struct Members {
  explicit Members(const sim::MessageSimulatorOptions& network = {}) : world(network) {
    for (const NodeId node : three.members)
      world.add(node, [this](NodeId self, Now) { return Barrier(three, disks[self]); });
    world.on_effects([this](NodeId node, const Barrier::Effects& effects) {
      if (effects.store) disks[node] = *effects.store;
      if (effects.broken) told_broken.insert(node);
      for (const NodeId other : three.members) ASSERT_LE(disks[node].passed, arrived_at[other]);
    });
  }
  void arrive(NodeId node) {
    arrived_at[node] = disks[node].passed + 1;
    world.input(node, Arrive{});
  }

  sim::MessageSimulator<Barrier> world;
  std::map<NodeId, BarrierState> disks;
  std::map<NodeId, uint64_t> arrived_at;
  std::set<NodeId> told_broken;
};

TEST(Barrier, TakesTwoDelaysAndTwoMessagesForEachMember) {
  Members members;
  for (const NodeId node : three.members) members.arrive(node);
  members.world.run_for(milliseconds(2));
  for (const NodeId node : three.members) EXPECT_EQ(members.disks[node].passed, 1u);
  members.world.run_for(seconds(60));
  EXPECT_EQ(members.world.sent(), 6u);
}

TEST(Barrier, BreaksForGoodWhenAMemberStaysAway) {
  Members members;
  members.arrive(NodeId(1)), members.arrive(NodeId(2));
  members.world.input(NodeId(1), Received<BarrierMessage>{NodeId(9), {.generation = 1}});
  members.world.run_for(three.patience);
  EXPECT_TRUE(members.told_broken.empty());
  members.world.run_for(milliseconds(2));
  EXPECT_EQ(members.told_broken.size(), 2u);
  members.world.crash(NodeId(1)), members.world.restart(NodeId(1));
  members.arrive(NodeId(3));
  members.world.run_for(milliseconds(2));
  EXPECT_EQ(members.told_broken, three.members);
}

TEST(Barrier, IsUsedAThousandTimesUnderAllFaults) {
  Members members({7, {sim::Delay::exponential({}, milliseconds(30)), 0.2, 0.2}});
  Random random(7);
  for (int i = 0; i < 30'000 && !HasFailure(); ++i) {
    const NodeId node(1 + random.below(3));
    if (random.chance(0.02)) members.world.crash(node), members.world.restart(node);
    if (random.chance(0.01)) members.world.partition({node});
    if (random.chance(0.1)) members.world.heal();
    if (!members.world.machine(node).waiting()) members.arrive(node);
    members.world.run_for(milliseconds(30));
  }
  EXPECT_GE(members.disks[NodeId(3)].passed, 1'000u);
  EXPECT_TRUE(members.told_broken.empty());
}

TEST(DoubleBarrier, AllBeginTogetherAndLeaveTogether) {
  sim::MessageSimulator<DoubleBarrier> world({});
  for (const NodeId node : three.members)
    world.add(node, [](NodeId, Now) { return DoubleBarrier(three); });
  const auto inside_after = [&](uint64_t node, const DoubleBarrier::Input& input) {
    world.input(NodeId(node), input);
    world.run_for(seconds(1));
    return std::count_if(three.members.begin(), three.members.end(),
                         [&](NodeId one) { return world.machine(one).inside(); });
  };
  EXPECT_EQ(inside_after(1, Enter{}), 0);
  EXPECT_EQ(inside_after(2, Enter{}), 0);
  EXPECT_EQ(inside_after(3, Leave{}), 0);
  EXPECT_EQ(inside_after(3, Enter{}), 3);
  EXPECT_EQ(inside_after(3, Leave{}), 3);
  EXPECT_EQ(inside_after(2, Leave{}), 3);
  EXPECT_EQ(inside_after(1, Enter{}), 3);
  EXPECT_EQ(inside_after(1, Leave{}), 0);
}

}  // namespace

}  // namespace coterie::exclusion
