// The formulas of the lab against cases that are counted out.
#include "coterie/course/labs/13-two-phase-commit/theory.h"

#include <gtest/gtest.h>

namespace coterie::labs::bank {

TEST(CommitTheory, OfTwoCallsTheAnswerOrTheSecondRequestIsLost) {
  EXPECT_NEAR(half_done(2, 0.1), 0.9 * 0.1 + 0.9 * 0.9 * 0.1, 1e-12);
  EXPECT_EQ(half_done(5, 0), 0);
}

TEST(CommitTheory, CountsThePairsOfClocks) {
  for (int lead = 0; lead <= 16; ++lead) {
    int pairs = 0;
    for (int first = -7; first <= 7; ++first)
      for (int second = -7; second <= 7; ++second) pairs += first - second > lead ? 1 : 0;
    EXPECT_NEAR(ahead_by_more(lead, 7), pairs / 225.0, 1e-12);
  }
}

}  // namespace coterie::labs::bank
