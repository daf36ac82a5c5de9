// The planted bugs of resets of log time. Without them the same schedules pass in tests/time.
#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "tests/mutants/mutant_test_util.h"
#include "tests/time/wrong_clocks.h"

namespace coterie::shard::testing {
namespace {

using TimeMutants = MutantTest;

TEST_F(TimeMutants, ALeaseOfBeforeTheErrorThatIsCutIsFound) {
  ASSERT_TRUE(choose_mutant("time-reset-cuts-old-leases"));
  EXPECT_FALSE(leases_survive_a_reset(1, 0));
}

TEST_F(TimeMutants, ATransactionThatSpansAResetIsFound) {
  ASSERT_TRUE(choose_mutant("time-reset-within-transaction"));
  EXPECT_FALSE(leases_survive_a_reset(1, 3) && leases_survive_a_reset(2, 3) &&
               leases_survive_a_reset(3, 3));
}

TEST_F(TimeMutants, ADeadlineJustBeyondLogTimeThatIsAcceptedIsFound) {
  ASSERT_TRUE(choose_mutant("time-reset-accepts-early-deadlines"));
  EXPECT_FALSE(deadlines_hold_after_a_correction(1, 0));
}

TEST_F(TimeMutants, AResetThatWaitsForARequestIsFound) {
  ASSERT_TRUE(choose_mutant("time-reset-spares-idle-groups"));
  EXPECT_FALSE(idle_groups_follow_a_correction(1));
}

TEST_F(TimeMutants, AResetThatTrustsClocksThatAreBehindIsFound) {
  ASSERT_TRUE(choose_mutant("time-reset-moves-all-deadlines"));
  EXPECT_FALSE(leases_survive_clocks_that_are_behind(1));
}

TEST_F(TimeMutants, AFloorBelowTheRevisionIsFound) {
  ASSERT_TRUE(choose_mutant("time-reset-lowers-revision-floor"));
  EXPECT_FALSE(tokens_rise_after_a_reset(1));
}

}  // namespace
}  // namespace coterie::shard::testing
