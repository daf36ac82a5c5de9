// The rules of epidemic broadcast, the residues that Demers et al. derive, and runs with faults.
#include "coterie/course/algorithms/gossip/epidemic.h"

#include <cmath>
#include <set>

#include <gtest/gtest.h>

#include "coterie/tools/sim/message_simulator.h"

namespace coterie::gossip {
namespace {

class Group : public sim::MessageSimulator<Epidemic> {
 public:
  explicit Group(Options options, const sim::Path& path = {})
      : MessageSimulator({.seed = options.seed, .path = path}) {
    for (uint64_t id = 1; id <= options.nodes; ++id) {
      options.self = NodeId(id);
      add(options.self, [this, options](NodeId self, Now now) {
        delivered[self].clear();
        return Epidemic(options, now);
      });
    }
    on_effects([this](NodeId node, const Epidemic::Effects& effects) {
      for (const Rumour& rumour : effects.delivered)
        EXPECT_TRUE(delivered[node].insert(rumour.text).second);
      for (const auto& outgoing : effects.messages) {
        EXPECT_NE(outgoing.to, node);
        copies += outgoing.message.rumours.size();
      }
      refused += effects.refused.size();
    });
    input(NodeId(1), Rumour{1, "1"});
  }

  size_t informed() const {
    size_t sum = 0;
    for (const auto& [node, texts] : delivered) sum += texts.count("1");
    return sum;
  }

  std::map<NodeId, std::set<std::string>> delivered;
  size_t copies = 0, refused = 0;
};

TEST(Epidemic, ARumourIsPassedOnFromTheNextRound) {
  Epidemic node({.self = NodeId(1), .nodes = 2, .style = Style::pull}, {});
  Epidemic::Effects out;
  node.step(Rumour{7, "news"}, {}, out);
  node.step(Received<Message>{NodeId(2), {Message::Kind::ask}}, {}, out);
  EXPECT_TRUE(out.messages.empty());
  node.step(Received<Message>{NodeId(2), {Message::Kind::ask}}, {node.next_deadline(), {}}, out);
  ASSERT_EQ(out.messages.size(), 2u);  // its own call of this round, and the reply
  EXPECT_TRUE(out.messages[0].message.rumours.empty());
  EXPECT_EQ(out.messages[1].message.rumours.at(0).text, "news");
}

TEST(Epidemic, ACounterBoundsTheTraffic) {
  for (const bool blind : {false, true}) {
    Group group({.nodes = 200, .interest = {3, true, blind}});
    group.run_for(seconds(60));
    EXPECT_FALSE(group.step());
    const size_t m = group.informed();
    EXPECT_GE(group.copies, blind ? 3 * m : 4 * m - 1);
    EXPECT_LE(group.copies, blind ? 3 * m : 3 * (2 * m - 1));
  }
}

double residue(Style style, Interest interest) {
  double sum = 0;
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    Group group({.nodes = 1'000, .style = style, .interest = interest, .seed = seed});
    group.run_for(seconds(5));
    for (uint64_t id = 1; id <= 1'000; ++id) EXPECT_EQ(group.machine(NodeId(id)).spreading(), 0u);
    sum += 1 - static_cast<double>(group.informed()) / 1'000;
  }
  return sum / 10;
}

// Section 1.4: 20 % miss it at k = 1, 6 % at k = 2; without feedback k must be one larger.
TEST(Epidemic, LeavesThePublishedResidue) {
  EXPECT_NEAR(residue(Style::push, {.k = 1}), 0.20, 0.02);
  EXPECT_NEAR(residue(Style::push, {.k = 2}), 0.06, 0.012);
  EXPECT_NEAR(residue(Style::push, {.k = 2, .blind = true}), 0.20, 0.035);
  // Their simulations of 1,000 sites with feedback and a counter: table 1 of report CSL-89-1.
  EXPECT_NEAR(residue(Style::push, {.k = 2, .counter = true}), 0.037, 0.008);
  EXPECT_NEAR(residue(Style::push, {.k = 3, .counter = true}), 0.011, 0.004);
}

// A node is asked by a Poisson number of others, and stops if some ask and none of them is ignorant.
TEST(Epidemic, PullLeavesTheResidueOfItsRecurrence) {
  double ignorant = 0.999, spreaders = 0.001;
  for (int round = 0; round < 50; ++round) {
    const double learners = ignorant * spreaders;
    spreaders += learners - spreaders * (std::exp(-ignorant) - std::exp(-1));
    ignorant -= learners;
  }
  EXPECT_NEAR(residue(Style::pull, {.k = 1, .counter = true}), ignorant, 0.008);
}

TEST(Epidemic, CallsOnlyThoseInItsView) {
  Epidemic node({.self = NodeId(1), .nodes = 99, .view = {NodeId(5)}, .style = Style::pull}, {});
  Epidemic::Effects out;
  node.step(Tick{}, {node.next_deadline(), {}}, out);
  EXPECT_EQ(out.messages.at(0).to, NodeId(5));
}

TEST(Epidemic, RefusesAtItsLimitsAndStillFallsSilent) {
  Group group({.nodes = 2, .interest = {1}, .rumours_most = 1, .bytes_most = 3});
  group.input(NodeId(2), Rumour{2, "long"});
  group.input(NodeId(2), Rumour{3, "3"});
  group.run_for(seconds(1));
  EXPECT_EQ(group.refused, 3u);
  EXPECT_FALSE(group.step());
}

TEST(Epidemic, WithAntiEntropyAllHearAllOnceDespiteFaults) {
  for (uint64_t seed = 0; seed < 72; ++seed) {
    Random random(seed);
    Group group({.nodes = 12,
                 .style = static_cast<Style>(seed % 3),
                 .interest = {static_cast<uint32_t>(seed / 12 % 3), seed % 2 == 0, seed % 4 < 2},
                 .anti_entropy_every = 4,
                 .seed = seed},
                {sim::Delay::uniform({}, milliseconds(250)), 0.2, 0.2});
    group.partition({NodeId(1), NodeId(5), NodeId(6)});
    for (uint64_t id = 2; id <= 8; ++id) {
      group.input(NodeId(1 + random.below(3)), Rumour{id, std::to_string(id)});
      const NodeId victim(4 + random.below(9));
      group.crash(victim);
      group.run_for(milliseconds(random.between(1, 500)));
      group.restart(victim);
    }
    group.heal();
    group.run_for(seconds(15));
    for (const auto& [node, texts] : group.delivered) ASSERT_EQ(texts.size(), 8u) << seed;
  }
}

}  // namespace
}  // namespace coterie::gossip
