// Shared values on a bad network: messages are lost, repeated and overtake each other, the replicas
// are cut apart, and still all come to one state, in which nothing is missing.
#include "coterie/course/algorithms/crdt/shared.h"

#include <set>
#include <string>

#include <gtest/gtest.h>

#include "coterie/course/algorithms/crdt/counters.h"
#include "coterie/course/algorithms/crdt/or_set.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::crdt {
namespace {

template <class State>
class SharedSimulator : public sim::MessageSimulator<Shared<State>> {
 public:
  SharedSimulator(uint64_t nodes, uint64_t seed)
      : sim::MessageSimulator<Shared<State>>(
            {.seed = seed,
             .path = {.delay = sim::Delay::exponential(milliseconds(1), milliseconds(60)),
                      .loss = 0.2,
                      .duplicate = 0.2}}) {
    std::vector<NodeId> all;
    for (uint64_t id = 1; id <= nodes; ++id) all.emplace_back(id);
    for (const NodeId id : all) {
      this->add(id, [all, seed](NodeId self, Now now) {
        return Shared<State>({.self = self, .nodes = all, .seed = seed}, now);
      });
    }
  }
  void change(uint64_t id, std::function<void(State&)> apply) {
    this->input(NodeId(id), typename Shared<State>::Change{std::move(apply)});
  }
  const State& state(uint64_t id) const { return this->machine(NodeId(id)).state(); }
  bool agree() const {
    for (uint64_t id = 2; id <= this->size(); ++id) {
      if (!(state(id) == state(1))) return false;
    }
    return true;
  }
};

TEST(Shared, CountsOnBothSidesOfACutAndThenAgrees) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SharedSimulator<PnCounter> simulator(5, seed);
    Random random(seed);
    simulator.partition({NodeId(1), NodeId(2)});
    int64_t expected = 0;
    for (int i = 0; i < 100; ++i) {
      const uint64_t id = 1 + random.below(5);
      const int64_t amount = random.between(-3, 5);
      expected += amount;
      simulator.change(id, [&](PnCounter& counter) { counter.add(NodeId(id), amount); });
      simulator.run_for(milliseconds(10));
    }
    EXPECT_FALSE(simulator.agree());
    simulator.heal();
    EXPECT_TRUE(simulator.run_until([&] { return simulator.agree(); }, seconds(10))) << seed;
    EXPECT_EQ(simulator.state(1).value(), expected);
  }
}

TEST(Shared, ASetComesToOneStateAfterAnyDelivery) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SharedSimulator<OrSet<uint64_t>> simulator(4, seed);
    Random random(seed);
    for (int i = 0; i < 200; ++i) {
      const uint64_t id = 1 + random.below(4), element = random.below(10);
      const bool add = random.chance(0.5);
      simulator.change(id, [&](OrSet<uint64_t>& set) {
        if (add)
          set.add(NodeId(id), element);
        else
          set.remove(element);
      });
      simulator.run_for(milliseconds(5));
    }
    simulator.change(1, [](OrSet<uint64_t>& set) { set.add(NodeId(1), 100); });
    EXPECT_TRUE(simulator.run_until([&] { return simulator.agree(); }, seconds(10))) << seed;
    EXPECT_TRUE(simulator.state(4).contains(100));
  }
}

TEST(Shared, AStateAndItsAnswerMakeTwoAlike) {
  SharedSimulator<PnCounter> simulator(2, 2);
  simulator.set_path({.delay = sim::Delay::constant(milliseconds(1))});
  for (const uint64_t id : {1, 2})
    simulator.change(id, [&](PnCounter& counter) { counter.add(NodeId(id)); });
  simulator.run_until([&] { return simulator.sent() == 1; }, seconds(1));
  EXPECT_FALSE(simulator.agree());
  simulator.run_for(milliseconds(2));
  EXPECT_TRUE(simulator.agree());
  EXPECT_EQ(simulator.sent(), 2u);
}

TEST(Shared, AnswersOnceAndOnlyToWhoLacksSomething) {
  using Counter = Shared<PnCounter>;
  Counter counter({.self = NodeId(1), .nodes = {NodeId(1), NodeId(2)}}, {});
  Counter::Effects effects;
  counter.step(Counter::Change{[](PnCounter& state) { state.add(NodeId(1)); }}, {}, effects);
  const auto answered = [&](const PnCounter& theirs, bool answer) {
    effects.clear();
    counter.step(Received<Counter::Message>{NodeId(2), {theirs, answer}}, {}, effects);
    return !effects.messages.empty();
  };
  EXPECT_TRUE(answered({}, false));
  EXPECT_TRUE(effects.messages[0].message.answer);
  EXPECT_FALSE(answered({}, true));
  EXPECT_FALSE(answered(counter.state(), false));
}

TEST(Shared, EachIsToldByEachOther) {
  SharedSimulator<PnCounter> simulator(5, 1);
  std::set<std::pair<NodeId, NodeId>> told;
  simulator.on_event([&](const sim::TraceEvent& event, const Shared<PnCounter>::Message*) {
    if (event.kind == sim::TraceEvent::Kind::sent) told.insert({event.node, event.peer});
  });
  simulator.run_for(seconds(10));
  EXPECT_EQ(told.size(), 5u * 4);
}

TEST(Shared, AReplicaAloneIsSilent) {
  SharedSimulator<PnCounter> simulator(1, 1);
  simulator.change(1, [](PnCounter& counter) { counter.add(NodeId(1)); });
  simulator.run_for(seconds(10));
  EXPECT_EQ(simulator.sent(), 0u);
  EXPECT_EQ(simulator.state(1).value(), 1);
}

}  // namespace
}  // namespace coterie::crdt
