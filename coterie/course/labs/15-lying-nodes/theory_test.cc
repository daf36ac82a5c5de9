// The formulas against the published bound, and against numbers counted by hand.
#include "coterie/course/labs/15-lying-nodes/theory.h"

#include <gtest/gtest.h>

namespace coterie::labs::byzantine::theory {

namespace {

// Bracha and Toueg, "Asynchronous Consensus and Broadcast Protocols", 1985.
TEST(LyingNodesTheory, AgreementNeedsMoreThanThreeReplicasForEachLiar) {
  for (size_t f = 1; f <= 7; ++f)
    for (size_t n = 2 * f + 1; n <= 4 * f; ++n)
      EXPECT_EQ(disagreement(n, f, n - f) == 0, n > 3 * f);
}

TEST(LyingNodesTheory, SmallCases) {
  EXPECT_NEAR(disagreement(3, 1, 2), 2.0 / 4, 1e-12);
  EXPECT_NEAR(disagreement(7, 2, 4), 20.0 / 32, 1e-12);
  EXPECT_EQ(messages_of_request(4), 1u + 3 + 9 + 12 + 4);
}

}  // namespace

}  // namespace coterie::labs::byzantine::theory
