// Whole clusters with memory quotas, under faults.
#include <gtest/gtest.h>

#include "coterie/tools/trial/trial.h"

namespace coterie::trial {
namespace {

TEST(QuotaTrials, PassAndRefuseSomeWrites) {
  uint64_t refused = 0;
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    const TrialReport report =
        run_trial(draw_plan({.seed = seed, .duration = seconds(3), .quotas = true}));
    EXPECT_TRUE(report.passed()) << "seed " << seed << ": " << report.reason;
    if (report.commands.contains("set")) refused += report.commands.at("set").over_quota;
  }
  EXPECT_GT(refused, 0u);
}

}  // namespace
}  // namespace coterie::trial
