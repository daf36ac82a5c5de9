// The exact chains against cases worked by hand and against the limits in the literature.
#include "coterie/course/labs/34-gossip/theory.h"

#include <cmath>

#include <gtest/gtest.h>

#include "coterie/course/labs/34-gossip/repair.h"
#include "coterie/course/labs/test_run.h"

namespace coterie::labs::rumours {
namespace {

TEST(GossipTheory, ThreeNodesByHand) {
  // One round for the second node; then both miss the third with probability 1/4.
  EXPECT_NEAR(spreading(3, true, false, 0).rounds.mean, 1 + 4.0 / 3, 1e-9);
  EXPECT_NEAR(spreading(3, true, false, 0).rounds.variance, 4.0 / 9, 1e-9);
  EXPECT_NEAR(spreading(3, true, true, 0).rounds.mean, 1.5, 1e-9);
  EXPECT_NEAR(spreading(2, false, true, 0.5).rounds.mean, 4, 1e-9);
  EXPECT_NEAR(residue(3, 1).mean, 0.25 / 3, 1e-9);
}

// Doerr & Kuennemann, "Tight Analysis of Randomized Rumor Spreading in Complete Graphs", 2014.
TEST(GossipTheory, PushIsWithinThePublishedBounds) {
  const double rounds = spreading(512, true, false, 0).rounds.mean;
  EXPECT_GT(rounds, 9 + std::log(512) - 1.116);
  EXPECT_LT(rounds, 9 + std::log(512) + 2.765);
  EXPECT_NEAR(rounds - spreading(256, true, false, 0).rounds.mean, 1 + std::log(2), 0.05);
}

// Sudbury 1985; Demers et al. 1987, section 1.4.
TEST(GossipTheory, TheResidueTendsToThePublishedOne) {
  EXPECT_NEAR(residue(2'000, 1).mean, 0.203, 0.001);
  EXPECT_NEAR(residue(2'000, 0.5).mean, 0.06, 0.001);
}

TEST(GossipTheory, TreesCostWhatIsExpected) {
  const TableSizes sizes{20'000, 100, 16};
  for (const Repair& repair : repair_with_trees(sizes, true, 1)) {
    const double expected = sizes.expected_bytes(static_cast<double>(repair.changed));
    EXPECT_NEAR(repair.bytes / expected, 1, repair.changed < 100 ? 0.25 : 0.04) << repair.changed;
  }
}

TEST(GossipTheory, OneKeyCostsWhatIsExpectedWithAnySeed) {
  const TableSizes sizes{2'000, 100, 16};
  for (uint64_t seed = 1; seed <= 10; ++seed)
    EXPECT_NEAR(repair_with_trees(sizes, true, seed)[0].bytes / sizes.expected_bytes(1), 1, 0.05);
}

TEST(GossipLab, WhatIsOverlookedIsCountedOnceAndNotCalledRepaired) {
  const lab::Outcome outcome = run_briefly("gossip", "keys-only");
  EXPECT_EQ(outcome.row("... differences overlooked").measured, 2'000);
  EXPECT_TRUE(outcome.plots[1].title.ends_with("not repaired"));
}

}  // namespace
}  // namespace coterie::labs::rumours
