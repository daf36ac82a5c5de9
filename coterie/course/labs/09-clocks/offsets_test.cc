// Errors of estimated clock offsets, and bounds on how well clocks agree.
#include "coterie/course/labs/09-clocks/offsets.h"

#include <gtest/gtest.h>

#include "coterie/course/labs/09-clocks/wall_time.h"

namespace coterie::labs::order {

namespace {

TEST(Offsets, AreOffByHalfOfTheDetourHoweverOftenOneAsks) {
  const lab::Sample errors_ms = offset_errors_ms(milliseconds(35), milliseconds(20), 2'000, 7);
  EXPECT_NEAR(errors_ms.mean(), 10, 4 * errors_ms.standard_error());
}

// Lundelius and Lynch 1984, theorem 1, and the algorithm that reaches it.
TEST(Offsets, LetNClocksAgreeUpToTheirBound) {
  for (const int64_t nodes : {2, 3, 5, 8}) {
    const Duration apart = worst_agreement(nodes, milliseconds(10), milliseconds(40));
    EXPECT_NEAR(static_cast<double>(apart.ns), 40e6 * (1 - 1.0 / static_cast<double>(nodes)), 10);
  }
}

TEST(Offsets, OneLiarMovesTheAverageButNotTheInterval) {
  const Liar liar = ask_with_liar(milliseconds(35), seconds(4), 1, 500, 7);
  EXPECT_NEAR(liar.average_ms.mean(), 1000, 4 * liar.average_ms.standard_error());
  EXPECT_EQ(liar.interval_missed, 0u);
}

TEST(WallTime, MakesATimeoutLaterByTheStep) {
  EXPECT_EQ(set_back(seconds(2), seconds(1)).by_wall, seconds(3));
  EXPECT_EQ(set_back(seconds(2), {}).by_wall, seconds(2));
  EXPECT_NEAR(set_back(seconds(2), seconds(1)).by_log.seconds(), 2, 0.02);
  EXPECT_NEAR(set_back(seconds(2), seconds(60)).by_log.seconds(), 3, 0.02) << "at half speed";
}

}  // namespace

}  // namespace coterie::labs::order
