// The formulas against published values and cases worked by hand, and the limit of a spot job.
#include "coterie/course/labs/24-growth/theory.h"

#include <gtest/gtest.h>

#include "coterie/course/labs/24-growth/spot.h"
#include "coterie/course/labs/test_run.h"

namespace coterie::labs::growing {
namespace {

// The database is idle as often as Erlang's B formula blocks: 1 % for 10 lines and 4.461 erlangs.
TEST(GrowthTheory, ThroughputAgreesWithErlangsTable) {
  EXPECT_NEAR(expect_throughput(10, 4.461, 1), 0.99, 1e-5);
  EXPECT_NEAR(expect_throughput(20, 13.18, 1), 0.98, 1e-4);
}

TEST(GrowthTheory, CountsRoundsOfScaling) {
  EXPECT_EQ(expect_overload_s(10, 50, 2, 50, 15), 0);
  EXPECT_EQ(expect_overload_s(10, 50, 8, 50, 15), 7.5 + 60 + 50);  // 10, 20, 40
}

TEST(GrowthTheory, YoungsIntervalIsNearlyBestByDalysFormula) {
  const auto time = [](double factor) {
    return expect_job_time(500, factor * young_interval(0.01, 24), 0.01, 0.2, 24);
  };
  EXPECT_LT(time(1), time(0.95));
  EXPECT_LT(time(1), time(1.05));
}

TEST(GrowthSpot, AHopelessJobIsGivenUp) {
  Random random(1);
  EXPECT_NEAR(paid_hours({.work = 1000, .lifetime = 1}, random), spot_machines_max, 300);
}

TEST(GrowthTheory, AClusterCanWinInTwoRanges) {
  const lab::Outcome outcome = run_briefly("growth", "", {"shared=4", "exponent=1.16"});
  EXPECT_TRUE(outcome.plots[0].title.ends_with("25 to 33 or 44 to at least 64 machines"));
}

}  // namespace
}  // namespace coterie::labs::growing
