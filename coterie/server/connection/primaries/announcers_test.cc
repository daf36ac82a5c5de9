// Three nodes that learn of a new primary at different times must still announce each event once.
#include "coterie/server/connection/primaries/announcers.h"

#include <array>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"

namespace coterie::server {
namespace {

constexpr GroupId announced_group(2);

struct AnnouncingNode {
  void learn(NodeId preferred, NodeId down = {}) {
    map.groups = {{.id = announced_group, .slots = {{0, 16'383}}, .nodes = {preferred}}};
    ++map.version;
    std::vector<Primaries::Candidate> up;
    for (const NodeId node : {NodeId(1), NodeId(2), NodeId(3)}) {
      if (node != down) up.push_back({node, ""});
    }
    primaries.update(map, up, [](GroupId) { return NodeId(); }, self, {});
  }
  NodeId announcer() const { return announcers.announcer_of(announced_group, primaries); }

  NodeId self;
  state::ShardMap map = {};
  Primaries primaries = {};
  Announcers announcers = {};
};

TEST(Announcers, ExactlyOneAnnouncesWhileThePrimaryChanges) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Random random(seed);
    std::array<AnnouncingNode, 3> nodes{{{NodeId(1)}, {NodeId(2)}, {NodeId(3)}}};
    const auto apply = [&](NodeId claimant) {
      for (AnnouncingNode& node : nodes)
        node.announcers.take_claim(announced_group, Announcers::claim(announced_group, claimant));
    };
    NodeId preferred(1);
    for (AnnouncingNode& node : nodes) node.learn(preferred);
    apply(preferred);
    Instant now{0};
    for (int step = 0; step < 300; ++step) {
      now = now + milliseconds(100);
      if (step < 200 && random.chance(0.05)) preferred = NodeId(1 + random.below(3));
      nodes[step < 200 ? random.below(3) : step % 3].learn(preferred);
      for (AnnouncingNode& node : nodes) {
        if (!node.announcers.take_due(node.primaries, node.self, now).empty()) apply(node.self);
      }
      ASSERT_EQ(std::ranges::count_if(nodes, [](auto& one) { return one.announcer() == one.self; }),
                1)
          << "seed " << seed << ", step " << step;
    }
    EXPECT_EQ(nodes[0].announcer(), preferred) << seed;
  }
}

TEST(Announcers, ThePrimaryStandsInAtOnceForANodeThatIsDown) {
  AnnouncingNode node{NodeId(1)};
  node.learn(NodeId(2));
  node.announcers.take_claim(announced_group, "2 2");
  node.learn(NodeId(2), NodeId(2));
  EXPECT_EQ(node.announcer(), NodeId(1));
}

TEST(Announcers, APassingViewClaimsNothing) {
  AnnouncingNode node{NodeId(1)};
  const auto due_at = [&](Duration time) {
    return node.announcers.take_due(node.primaries, node.self, Instant{0} + time);
  };
  node.learn(NodeId(2), NodeId(2));
  EXPECT_THAT(due_at({}), ::testing::IsEmpty());
  node.learn(NodeId(2));
  EXPECT_THAT(due_at(milliseconds(100)), ::testing::IsEmpty());
  node.learn(NodeId(1));
  EXPECT_THAT(due_at(seconds(5)), ::testing::IsEmpty());
  EXPECT_THAT(due_at(seconds(6)), ::testing::ElementsAre(announced_group));
}

TEST(Announcers, IgnoreWhatIsNoClaimOfThatGroup) {
  AnnouncingNode node{NodeId(1)};
  node.learn(NodeId(2));
  for (const char* message : {"", " ", "3", "3 3", "2 -3", "2 3 ", "2 x", "2 99999999999999999999"})
    node.announcers.take_claim(announced_group, message);
  EXPECT_EQ(node.announcer(), NodeId(2));
}

}  // namespace
}  // namespace coterie::server
