// A SWIM member's list and gossip: claims have one order, and nothing grows beyond its limit.
#include "coterie/course/algorithms/detect/swim_members.h"

#include <algorithm>
#include <set>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace coterie::detect {
namespace {

constexpr NodeId self{1};

std::vector<NodeId> nodes(uint64_t count) {
  std::vector<NodeId> all;
  for (uint64_t i = 1; i <= count; ++i) all.emplace_back(i);
  return all;
}

std::vector<Claim> any_claims() {
  const auto numbers =
      *rc::gen::container<std::vector<uint32_t>>(rc::gen::inRange<uint32_t>(0, 12 * 3 * 3));
  std::vector<Claim> claims;
  for (const uint32_t number : numbers) {
    claims.push_back({NodeId(2 + 5 * (number / 9)), number / 3 % 3, Standing(number % 3)});
  }
  return claims;
}

// Das, Gupta & Motivala 2002, section 4.2: what overrides what does not depend on who hears it
// when.
RC_GTEST_PROP(SwimMembers, WhoHasHeardTheSameKnowsTheSame, ()) {
  const std::vector<Claim> claims = any_claims();
  Random random(*rc::gen::arbitrary<uint64_t>());
  SwimMembers in_order(self, 0, nodes(4), 100);
  SwimMembers in_another(self, 0, nodes(4), 100);
  for (const Claim& claim : claims) in_order.learn(claim, random);
  std::vector<Claim> shuffled = claims;
  for (size_t i = shuffled.size(); i > 1; --i)
    std::swap(shuffled[i - 1], shuffled[random.below(i)]);
  for (const Claim& claim : shuffled) in_another.learn(claim, random);
  RC_ASSERT(in_order.claims() == in_another.claims());

  // The order of probing holds those that are not dead, each once.
  std::vector<NodeId> others = in_order.others();
  std::sort(others.begin(), others.end());
  std::vector<NodeId> expected;
  for (const Claim& claim : in_order.claims()) {
    if (claim.member != self && claim.standing != Standing::dead) expected.push_back(claim.member);
  }
  RC_ASSERT(others == expected);
  RC_ASSERT(in_order.dead() + expected.size() + 1 == in_order.claims().size());
}

TEST(SwimMembers, WhoStaysHasOneTurnARoundWhoeverComesAndGoes) {
  SwimMembers members(self, 0, nodes(9), 100);
  Random random(1);
  std::set<NodeId> probed;
  uint32_t incarnation = 0;
  for (int i = 0; i < 2'000; ++i) {
    if (i % 5 == 0) members.learn({NodeId(5), incarnation, Standing::dead}, random);
    if (i % 5 == 2) members.learn({NodeId(5), ++incarnation, Standing::alive}, random);
    const NodeId next = members.next(random);
    if (next == NodeId(5)) {
      EXPECT_GE(i % 5, 2);
      continue;
    }
    EXPECT_TRUE(probed.insert(next).second) << i;
    if (probed.size() == 7) probed.clear();
  }
}

// At the end of each round all would probe it at once.
TEST(SwimMembers, ANewcomersFirstTurnIsRandom) {
  std::set<int> turns;
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    SwimMembers members(self, 0, nodes(10), 100);
    Random random(seed);
    members.next(random);
    members.learn({NodeId(20), 0, Standing::alive}, random);
    int turn = 1;
    while (members.next(random) != NodeId(20)) ++turn;
    turns.insert(turn);
  }
  EXPECT_GE(turns.size(), 9u);
}

TEST(SwimMembers, PicksHelpersThatDifferAndAreNotTheTarget) {
  const SwimMembers members(self, 0, nodes(6), 100);
  Random random(1);
  for (size_t wanted = 0; wanted < 9; ++wanted) {
    const std::vector<NodeId> helpers = members.pick(wanted, NodeId(3), random);
    const std::set<NodeId> different(helpers.begin(), helpers.end());
    EXPECT_EQ(helpers.size(), std::min<size_t>(wanted, 4));
    EXPECT_EQ(different.size(), helpers.size());
    EXPECT_EQ(different.count(NodeId(3)) + different.count(self), 0u);
  }
}

TEST(SwimMembers, TakesNoMoreThanItMay) {
  SwimMembers members(self, 0, nodes(3), 4);
  Random random(1);
  EXPECT_TRUE(members.learn({NodeId(10), 0, Standing::alive}, random));
  EXPECT_FALSE(members.learn({NodeId(11), 0, Standing::alive}, random));
  EXPECT_EQ(members.find(NodeId(11)), nullptr);
  EXPECT_TRUE(members.learn({NodeId(10), 0, Standing::dead}, random));
}

// Else a group whose members return under new names would take in nobody after a while.
TEST(SwimMembers, ForgetsOneOfTheDeadWhenAStrangerNeedsThePlace) {
  SwimMembers members(self, 0, nodes(4), 4);
  Random random(1);
  members.learn({NodeId(3), 0, Standing::dead}, random);
  EXPECT_FALSE(members.learn({NodeId(10), 0, Standing::dead}, random));
  EXPECT_TRUE(members.learn({NodeId(10), 0, Standing::alive}, random));
  EXPECT_EQ(members.find(NodeId(3)), nullptr);
  EXPECT_EQ(members.claims().size(), 4u);
  EXPECT_EQ(members.dead(), 0u);
  SwimGossip gossip;  // what was still to be told of it is dropped
  gossip.add(NodeId(3));
  gossip.add(NodeId(10));
  std::vector<Claim> told;
  gossip.take(6, 3, members, told);
  EXPECT_EQ(told, (std::vector<Claim>{{NodeId(10), 0, Standing::alive}}));
}

TEST(SwimGossip, TellsEachPieceSoManyTimesTheLeastToldFirst) {
  const SwimMembers members(self, 0, nodes(10), 100);
  SwimGossip gossip;
  std::map<NodeId, uint32_t> told;
  const auto take = [&](size_t count) {
    std::vector<Claim> out;
    gossip.take(count, 3, members, out);
    for (const Claim& claim : out) told[claim.member] += 1;
    return out.size();
  };
  for (uint64_t i = 1; i <= 5; ++i) gossip.add(NodeId(i));
  EXPECT_EQ(take(2) + take(2), 4u);
  EXPECT_EQ(told.size(), 4u);
  gossip.add(NodeId(6));
  take(2);
  EXPECT_EQ(told.size(), 6u);  // the fifth, and the newest
  gossip.add(NodeId(6));       // newer news of it: told three times from here on
  EXPECT_EQ(gossip.size(), 6u);
  for (int i = 0; i < 10; ++i) take(4);
  for (uint64_t i = 1; i <= 6; ++i) EXPECT_EQ(told[NodeId(i)], i == 6 ? 4u : 3u);
  EXPECT_EQ(gossip.size(), 0u);

  gossip.add(NodeId(7));
  take(1), take(1);
  gossip.add(NodeId(8));
  std::vector<Claim> out;
  gossip.take(0, 1, members, out);  // the group has shrunk: once is enough
  EXPECT_EQ(gossip.size(), 1u);
}

}  // namespace
}  // namespace coterie::detect
