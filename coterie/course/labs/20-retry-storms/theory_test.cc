// The fluid model against what can be worked out by hand, and the simulation against the model.
#include "coterie/course/labs/20-retry-storms/theory.h"

#include <gtest/gtest.h>

#include "coterie/course/labs/20-retry-storms/service.h"
#include "coterie/course/labs/test_run.h"

namespace coterie::labs::storms {
namespace {

TEST(StormTheory, WithoutRetriesCallsFailUntilTheBacklogIsBelowTheTimeout) {
  EXPECT_NEAR(solve({.load = 0.6, .stall = 4}).answered, 1 - (4 - 1) / (1 - 0.6) / 30, 0.002);
  EXPECT_NEAR(solve({.load = 0.6, .stall = 0.9, .attempts = 5}).answered, 1, 1e-9);
}

TEST(StormTheory, AStormLastsOnlyIfAllAttemptsExceedTheCapacity) {
  Fluid fluid{.load = 0.35, .stall = 4, .length = 100, .attempts = 3, .backoff = 1};
  EXPECT_EQ(solve(fluid).answers.back(), 0);
  EXPECT_NEAR(solve(fluid).attempts.back(), 1.05, 1e-9);
  fluid.load = 0.3;
  EXPECT_NEAR(solve(fluid).answers.back(), 0.3, 1e-9);
}

TEST(StormTheory, ABudgetAddsItsShare) {
  const Flow flow = solve({.load = 0.6, .stall = 30, .attempts = 3, .budget = 0.1, .reserve = 0.1});
  EXPECT_NEAR(flow.attempts.back(), 0.66, 1e-9);
}

// With 2,000 requests a second chance matters little.
TEST(StormService, TipsWhereTheModelDoes) {
  for (const bool storm : {false, true}) {
    const Duration stall = milliseconds(storm ? 1900 : 1300);
    const Observed seen = observe({.work = microseconds(500),
                                   .stall = stall,
                                   .length = seconds(15),
                                   .retry = {.base = seconds(1)}},
                                  1);
    const Flow flow = solve({.stall = stall.seconds(), .attempts = 3, .backoff = 1});
    EXPECT_EQ(seen.answers.back() == 0, storm);
    EXPECT_EQ(flow.answers.back() == 0, storm);
  }
}

TEST(StormLab, SpeaksOfJitterOnlyIfThereIsSome) {
  const lab::Outcome outcome = run_briefly("retry-storms", "no-jitter");
  EXPECT_EQ((outcome.finding + outcome.plots[2].title).find("jitter"), std::string::npos);
}

}  // namespace
}  // namespace coterie::labs::storms
