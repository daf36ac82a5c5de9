// Simulation and formula against times worked out by hand; the real measurements do their work.
#include <gtest/gtest.h>

#include "coterie/course/labs/21-calls/real.h"
#include "coterie/course/labs/21-calls/theory.h"

namespace coterie::labs::remote_calls {

TEST(RemoteCalls, TakeTheTimesWorkedOutByHand) {
  // A header and an item each take 1 ms on the line: a call takes 10 + (2 + 1) + (1 + 1) ms.
  const Costs costs{milliseconds(10), milliseconds(2), milliseconds(1), 8000.0 * header_bytes,
                    header_bytes};
  const std::pair<Plan, int64_t> cases[] = {{{"loop", 4}, 60},
                                            {{"handshakes", 4, 1, 1, 2}, 140},
                                            {{"two at a time", 4, 1, 2}, 33},
                                            {{"pipelined", 4, 1, 4}, 24},
                                            {{"busy server", 20, 1, 10}, 72},
                                            {{"one call", 4, 4}, 21}};
  for (const auto& [plan, ms] : cases) {
    EXPECT_EQ(fetch(plan, costs, 1)->last, milliseconds(ms)) << plan.name;
    EXPECT_NEAR(expected_s(plan, costs), milliseconds(ms).seconds(), 1e-12) << plan.name;
  }
}

TEST(RemoteCalls, AHundredChancesOfOnePercentAre63Percent) {
  EXPECT_NEAR(chance_of_loss(0.01, 50), 0.63, 0.005);  // Dean and Barroso, "The Tail at Scale"
}

TEST(RemoteCalls, RealOnesGiveTheRightResults) {
  lab::Outcome outcome;
  measure({}, outcome);
  for (const lab::Row& row : outcome.rows)
    EXPECT_TRUE(row.ok()) << row.name << ": " << row.reference;
  ASSERT_EQ(outcome.tables.size(), 5u);
  EXPECT_EQ(outcome.tables.back().lines.back()[1], "1,000");
}

}  // namespace coterie::labs::remote_calls
