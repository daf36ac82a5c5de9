// The formulas against published values and against each other.
#include "coterie/course/labs/30-names/theory.h"

#include <gtest/gtest.h>

#include "coterie/course/labs/test_run.h"

namespace coterie::labs::discovery {
namespace {

TEST(NamesTheory, KnowsTheBirthdayProblem) {
  EXPECT_NEAR(expect_first_collision(365), 24.61659, 1e-5);
  EXPECT_NEAR(collision_probability(23, 365), 0.5073, 0.01);
  EXPECT_NEAR(drawn_for_collision(0.5, 0x1p32), 77'163, 1);
  EXPECT_NEAR(drawn_for_collision(0.5, 0x1p122), 2.71e18, 0.01e18);  // a random UUID
}

TEST(NamesTheory, FailedCallsAreTheAreaUnderTheFailingShare) {
  double area = 0;
  for (int second = 0; second < 100; ++second) area += expect_failing_share(second + 0.5, 30, 20);
  EXPECT_NEAR(area, 9.5 + 12.5, 1e-9);
  EXPECT_NEAR(expect_failed_calls(30, 20), area, 1e-9);
}

TEST(NamesAnswers, TheRightChoiceFollowsTheRun) {
  EXPECT_EQ(run_briefly("names").answers[1].choice, 1u);
  EXPECT_EQ(run_briefly("names", "fixed-address").answers[1].choice, 2u);
}

}  // namespace
}  // namespace coterie::labs::discovery
