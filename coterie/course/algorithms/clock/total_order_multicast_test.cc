// All replicas deliver the same in the same order, over links that delay, repeat and reorder.
#include "coterie/course/algorithms/clock/total_order_multicast.h"

#include <algorithm>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/tools/sim/message_simulator.h"

namespace coterie::clock {
namespace {

using sim::Delay;
using Deliveries = std::vector<TotalOrderMulticast::Delivery>;

class Group {
 public:
  Group(uint64_t nodes, uint64_t seed, const sim::Path& path, const MulticastOptions& limits = {})
      : simulator({.seed = seed, .path = path}) {
    for (uint64_t i = 1; i <= nodes; ++i) {
      simulator.add(NodeId(i), [=](NodeId id, Now) {
        MulticastOptions options = limits;
        options.self = id;
        for (uint64_t node = 1; node <= nodes; ++node) options.nodes.emplace_back(node);
        return TotalOrderMulticast(options);
      });
    }
    simulator.on_effects([this](NodeId id, const TotalOrderMulticast::Effects& effects) {
      Deliveries& here = delivered[id];
      here.insert(here.end(), effects.deliveries.begin(), effects.deliveries.end());
      refused += effects.refused.size();
    });
  }

  void publish(uint64_t node, std::string text) {
    simulator.input(NodeId(node), TotalOrderMulticast::Publish{std::move(text)});
  }

  sim::MessageSimulator<TotalOrderMulticast> simulator;
  std::map<NodeId, Deliveries> delivered;
  size_t refused = 0;
};

const sim::Path rough{.delay = Delay::exponential({}, milliseconds(20)), .duplicate = 0.1};

TEST(TotalOrderMulticast, AllReplicasDeliverTheSameInTheSameOrder) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Group group(4, seed, rough);
    Random random(seed);
    for (int i = 0; i < 200; ++i) {
      group.publish(1 + random.below(4), std::to_string(i));
      group.simulator.run_for(milliseconds(random.between(0, 5)));
    }
    group.simulator.run_for(seconds(10));
    const Deliveries& first = group.delivered[NodeId(1)];
    ASSERT_EQ(first.size(), 200u);
    EXPECT_TRUE(std::ranges::is_sorted(first, {}, &TotalOrderMulticast::Delivery::stamp));
    for (uint64_t node = 2; node <= 4; ++node) EXPECT_EQ(group.delivered[NodeId(node)], first);
  }
}

TEST(TotalOrderMulticast, AnAnswerIsNeverDeliveredBeforeItsQuestion) {
  Group group(5, 3, rough);
  group.publish(1, "question");
  ASSERT_TRUE(
      group.simulator.run_until([&] { return !group.delivered[NodeId(4)].empty(); }, seconds(1)));
  group.publish(4, "answer");
  group.simulator.run_for(seconds(1));
  for (uint64_t node = 1; node <= 5; ++node) {
    ASSERT_EQ(group.delivered[NodeId(node)].size(), 2u);
    EXPECT_EQ(group.delivered[NodeId(node)][1].text, "answer");
  }
}

TEST(TotalOrderMulticast, CostsNTimesNMinusOneMessagesAndTwoDelays) {
  for (uint64_t nodes : {1, 2, 5}) {
    Group group(nodes, 1, {.delay = Delay::constant(milliseconds(10))});
    group.publish(1, "one");
    group.simulator.run_for(milliseconds(20));
    EXPECT_EQ(group.simulator.sent(), nodes * (nodes - 1));
    for (uint64_t node = 1; node <= nodes; ++node)
      EXPECT_EQ(group.delivered[NodeId(node)].size(), 1u) << nodes;
  }
}

TEST(TotalOrderMulticast, OneSilentNodeStopsAllUntilTheyRefuseToPublish) {
  Group group(3, 1, {}, {.publish_max = 10});
  group.simulator.crash(NodeId(3));
  for (int i = 0; i < 15; ++i) {
    group.publish(1, std::to_string(i));
    group.simulator.run_for(milliseconds(5));
  }
  EXPECT_TRUE(group.delivered[NodeId(1)].empty());
  EXPECT_EQ(group.simulator.machine(NodeId(1)).waiting(), 10u);
  EXPECT_EQ(group.refused, 5u);
}

// A lost message leaves a gap that nothing fills: what comes later is kept, up to the limit, and
// never delivered out of order.
TEST(TotalOrderMulticast, ANodeThatMustHoldTooMuchFallsSilent) {
  Group group(2, 1, {}, {.hold_max = 20});
  group.simulator.block(NodeId(1), NodeId(2));
  group.publish(1, "lost");
  group.simulator.heal();
  for (int i = 0; i < 20; ++i) group.publish(1, "late");
  group.simulator.run_for(milliseconds(10));
  EXPECT_FALSE(group.simulator.machine(NodeId(2)).gave_up());
  group.publish(1, "too much");
  group.simulator.run_for(milliseconds(10));
  EXPECT_TRUE(group.simulator.machine(NodeId(2)).gave_up());
  group.publish(2, "unheard");
  group.simulator.run_for(milliseconds(10));
  EXPECT_TRUE(group.delivered[NodeId(2)].empty());
  EXPECT_TRUE(group.delivered[NodeId(1)].empty());
}

}  // namespace
}  // namespace coterie::clock
