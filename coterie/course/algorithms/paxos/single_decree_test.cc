// Single-decree Paxos: its rules one by one, and seeded runs in which the acceptors' disks tell what
// was chosen.
#include "coterie/course/algorithms/paxos/single_decree.h"

#include <map>

#include <gtest/gtest.h>

#include "coterie/tools/sim/message_simulator.h"

namespace coterie::paxos {

namespace {

using Kind = DecreeMessage::Kind;
constexpr NodeId a(1), b(2), c(3);

SingleDecree::Effects give(SingleDecree& node, SingleDecree::Input input) {
  SingleDecree::Effects out;
  node.step(std::move(input), {}, out);
  return out;
}

SingleDecree::Effects hear(SingleDecree& node, NodeId from, const DecreeMessage& message) {
  return give(node, Received<DecreeMessage>{from, message});
}

TEST(SingleDecree, KeepsItsPromiseAfterARestart) {
  SingleDecree node({.self = a});
  SingleDecree again({.self = a}, hear(node, b, {Kind::prepare, {5, b}}).write.value());
  const auto out = hear(again, c, {Kind::accept, {4, c}, {{4, c}, "x"}});
  EXPECT_EQ(out.messages.at(0).message.kind, Kind::rejected);
  EXPECT_FALSE(out.write);
}

TEST(SingleDecree, AcceptingIsAPromiseToo) {
  SingleDecree node({.self = a});
  hear(node, b, {Kind::accept, {5, b}, {{5, b}, "x"}});
  hear(node, c, {Kind::accept, {4, c}, {{4, c}, "y"}});
  EXPECT_EQ(hear(node, c, {Kind::prepare, {6, c}}).messages.at(0).message.proposal.value, "x");
}

TEST(SingleDecree, UsesNoBallotTwice) {
  SingleDecree node({.self = a});
  SingleDecree again({.self = a}, give(node, Propose{"x"}).write.value());
  EXPECT_EQ(give(again, Propose{"y"}).messages.at(0).message.ballot.round, 2u);
}

TEST(SingleDecree, ProposesTheValueOfTheHighestBallotOnceAMajorityHasPromised) {
  SingleDecree node({.self = a, .nodes = 5}, {{8, b}});
  give(node, Propose{"own"});
  const DecreeMessage promise{Kind::promise, {9, a}, {{7, b}, "newer"}};
  for (const NodeId from : {b, b, NodeId(6)})
    EXPECT_TRUE(hear(node, from, promise).messages.empty());
  EXPECT_TRUE(hear(node, c, {Kind::promise, {3, a}}).messages.empty());
  const auto out = hear(node, c, {Kind::promise, {9, a}, {{6, c}, "older"}});
  EXPECT_EQ(out.messages.at(0).message.proposal.value, "newer");
}

struct Decree {
  Decree(size_t nodes, const sim::MessageSimulatorOptions& options) : simulator(options) {
    simulator.on_effects([this, nodes](NodeId id, const SingleDecree::Effects& out) {
      if (out.write) disks[id] = *out.write;
      const Proposal& accepted = disks[id].accepted;
      if (accepted.ballot.round > 0) acceptors[accepted.ballot].insert(id);
      if (2 * acceptors[accepted.ballot].size() > nodes) chosen.insert(accepted.value);
      EXPECT_TRUE(!out.learned || chosen.contains(out.learned->value));
    });
    for (uint64_t i = 1; i <= nodes; ++i) {
      simulator.add(NodeId(i), [this, nodes, seed = mix_seed(options.seed, i)](NodeId id, Now) {
        return SingleDecree({.self = id, .nodes = nodes, .seed = seed}, disks[id]);
      });
    }
  }
  sim::MessageSimulator<SingleDecree> simulator;
  std::map<NodeId, AcceptorState> disks;
  std::map<Ballot, std::set<NodeId>> acceptors;
  std::set<std::string> chosen;
};

TEST(SingleDecree, CostsFourDelaysAndFiveMessagesForEachOtherNode) {
  Decree decree(5, {});
  decree.simulator.input(a, Propose{"x"});
  decree.simulator.run_until([&] { return decree.simulator.machine(a).learned().has_value(); },
                             seconds(1));
  EXPECT_EQ(decree.simulator.now().ms_floor(), 4);
  decree.simulator.run_for(seconds(1));
  EXPECT_EQ(decree.simulator.sent(), 20u);
}

TEST(SingleDecree, ChoosesOneValueWhateverFails) {
  for (uint64_t seed = 1; seed <= 500 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    const size_t nodes = 1 + seed % 5;
    Decree decree(nodes, {seed, {sim::Delay::exponential({}, milliseconds(10)), 0.2, 0.2}});
    auto& simulator = decree.simulator;
    Random random(seed);
    for (int i = 0; i < 40; ++i) {
      const NodeId id(1 + random.below(nodes));
      if (random.chance(0.5)) simulator.crash(id), simulator.restart(id);
      if (random.chance(0.2)) simulator.heal(), simulator.partition({id});
      simulator.input(id, Propose{std::to_string(i)});
      simulator.run_for(milliseconds(random.between(0, 50)));
    }
    simulator.heal();
    for (uint64_t i = 1; i <= nodes; ++i) simulator.input(NodeId(i), Propose{"last"});
    simulator.run_for(seconds(60));
    EXPECT_EQ(decree.chosen.size(), 1u);
    for (uint64_t i = 1; i <= nodes; ++i) EXPECT_TRUE(simulator.machine(NodeId(i)).learned());
  }
}

}  // namespace

}  // namespace coterie::paxos
