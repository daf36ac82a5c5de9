// The delta set against the set that sends whole states, and its replication under faults.
#include <gtest/gtest.h>

#include "coterie/course/algorithms/crdt/delta_set.h"
#include "coterie/course/algorithms/crdt/delta_shared.h"
#include "coterie/course/algorithms/crdt/or_set.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::crdt {
namespace {

using Set = DeltaSet<uint64_t>;
using Replica = DeltaShared<Set>;
constexpr NodeId a{1}, b{2}, c{3};

TEST(DeltaSet, IsAnOrSetWhoseDeltasMayComeInAnyOrder) {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    Random random(seed);
    Set sets[3];
    OrSet<uint64_t> models[3];
    std::map<uint64_t, Set> shuffled;
    for (int i = 0; i < 60; ++i) {
      const uint64_t at = random.below(3), other = random.below(3), element = random.below(4);
      if (random.chance(0.4)) sets[at].merge(sets[other]), models[at].merge(models[other]);
      const bool adds = random.chance(0.5);
      const Set delta = adds ? sets[at].addition(a + at, element) : sets[at].removal(element);
      adds ? models[at].add(a + at, element) : void(models[at].remove(element));
      sets[at].merge(delta);
      for (int copy = 0; copy < 2; ++copy) shuffled[random.next()] = delta;
      const std::vector<uint64_t> expected = models[at].elements();
      ASSERT_EQ(sets[at].elements(), std::set(expected.begin(), expected.end())) << seed;
    }
    Set from_deltas;
    for (const auto& [place, delta] : shuffled) from_deltas.merge(delta);
    sets[0].merge(sets[1]), sets[0].merge(sets[2]);
    ASSERT_TRUE(from_deltas == sets[0]) << seed;
  }
}

class Replicas : public sim::MessageSimulator<Replica> {
 public:
  explicit Replicas(size_t deltas_most, const sim::MessageSimulatorOptions& world = {})
      : MessageSimulator(world) {
    for (const NodeId id : {a, b, c}) {
      add(id, [this, deltas_most](NodeId self, Now now) {
        return Replica({.self = self, .nodes = {a, b, c}}, now, disks_[self], deltas_most);
      });
    }
    on_effects([this](NodeId node, const Replica::Effects& effects) {
      disks_[node] = machine(node).stored();
      for (const auto& [to, message] : effects.messages) {
        if (message.delta) largest = std::max(largest, message.delta->elements().size());
      }
    });
  }

  void change(NodeId node, uint64_t element, bool adds = true) {
    input(node, Replica::Change{[=](const Set& set) {
            return adds ? set.addition(node, element) : set.removal(element);
          }});
    all_changes.merge(machine(node).state());
  }

  size_t largest = 0;  // elements in a message
  Set all_changes;

 private:
  std::map<NodeId, Replica::Stored> disks_;
};

TEST(DeltaShared, SendsTheWholeStateOnlyWhenItLacksTheDeltas) {
  Replicas replicas(3);
  uint64_t elements = 0;
  const auto largest_after = [&](int additions) {
    replicas.largest = 0;
    for (int i = 0; i < additions; ++i) replicas.change(a, ++elements);
    replicas.run_for(seconds(5));
    return replicas.largest;
  };
  EXPECT_EQ(largest_after(50), 50u);
  EXPECT_EQ(largest_after(3), 3u);
  EXPECT_EQ(largest_after(4), 57u);
  EXPECT_EQ(largest_after(0), 0u);
  replicas.crash(a), replicas.restart(a);
  EXPECT_EQ(largest_after(1), 58u);
}

TEST(DeltaShared, ConvergesAndFallsSilentDespiteFaults) {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    Random random(seed);
    Replicas replicas(
        seed % 10, {.seed = seed, .path = {sim::Delay::uniform({}, milliseconds(300)), 0.3, 0.2}});
    for (int i = 0; i < 50; ++i) {
      const NodeId node = a + random.below(3);
      if (random.chance(0.1)) replicas.crash(node), replicas.restart(node);
      if (random.chance(0.05)) replicas.partition({node});
      if (random.chance(0.2)) replicas.heal();
      const uint64_t element = random.below(12);
      replicas.change(node, element, random.chance(0.6));
      replicas.run_for(milliseconds(random.between(0, 200)));
    }
    replicas.heal();
    replicas.run_for(seconds(30));
    ASSERT_FALSE(replicas.step()) << seed;
    for (const NodeId node : {a, b, c})
      ASSERT_TRUE(replicas.machine(node).state() == replicas.all_changes) << seed;
  }
}

}  // namespace
}  // namespace coterie::crdt
