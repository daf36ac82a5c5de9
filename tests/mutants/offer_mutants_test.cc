// The planted bugs of offers (server/state/element_reservations.h). Without them the same schedules pass in
// gone_clients_test.cc.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "coterie/server/host/testing/gone_clients_test_util.h"
#include "tests/mutants/hunt.h"
#include "tests/mutants/mutant_test_util.h"

namespace coterie::node::testing {
namespace {

using ::testing::HasSubstr;

using OfferMutants = MutantTest;

TEST_F(OfferMutants, LoseJobs) {
  ASSERT_TRUE(choose_mutant("offer-not-made"));
  EXPECT_EQ(workers_depart(1, Departure::node_crashes), "20 jobs are lost");
  ASSERT_TRUE(choose_mutant("offer-taken-on-cancellation"));
  EXPECT_THAT(workers_depart(1, Departure::clients_leave), HasSubstr("lost"));
  ASSERT_TRUE(choose_mutant("offer-cancellation-comes-last"));
  EXPECT_THAT(workers_leave_behind_an_unsent_push(1), HasSubstr("lost"));
  ASSERT_TRUE(choose_mutant("offer-withdrawn-request-resent"));
  EXPECT_THAT(workers_leave_after_a_lost_request(1, false), HasSubstr("lost"));
  EXPECT_THAT(workers_leave_after_a_lost_request(1, true), HasSubstr("lost"));
}

TEST_F(OfferMutants, LeaveAWorkerWaiting) {
  ASSERT_TRUE(choose_mutant("offer-lapses-unnoticed"));
  EXPECT_THAT(workers_depart(1, Departure::node_crashes), HasSubstr("waits"));
  ASSERT_TRUE(choose_mutant("offer-not-passed-on"));
  EXPECT_THAT(workers_depart(1, Departure::clients_leave), HasSubstr("waits"));
  ASSERT_TRUE(choose_mutant("offer-missed-in-snapshot"));
  EXPECT_THAT(worker_catches_up_by_snapshot(1), HasSubstr("waits"));
}

TEST_F(OfferMutants, AreFoundByTheOracleOfDrawnRuns) {
  for (const char* name : {"offer-not-made", "offer-lapses-unnoticed"}) {
    const auto found = trial::hunt_in_test_run(name);
    ASSERT_TRUE(found) << name;
    EXPECT_EQ(found->failure, "judged") << name << ": " << found->reason;
  }
}

}  // namespace
}  // namespace coterie::node::testing
