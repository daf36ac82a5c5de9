// The planted bugs in a node's rules for members, each with the schedule that shows it. Without the
// bugs the same schedules pass in server/node/group/members_test.cc.
#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "coterie/server/host/testing/members_test_util.h"
#include "tests/mutants/mutant_test_util.h"

namespace coterie::node::testing {
namespace {

using MemberMutants = MutantTest;

TEST_F(MemberMutants, ARemovedNodeThatGoesOnIsFound) {
  for (const char* name : {"removed-node-goes-on", "removal-is-not-recorded"}) {
    ASSERT_TRUE(choose_mutant(name));
    EXPECT_FALSE(a_node_removed_while_down_stays_out(1)) << name;
  }
}

TEST_F(MemberMutants, TheHoldersOfAnIdThatAreConfusedAreFound) {
  ASSERT_TRUE(choose_mutant("old-data-take-the-new-seat"));
  EXPECT_FALSE(an_id_returns_without_its_old_data(1));
  ASSERT_TRUE(choose_mutant("old-removal-bars-new-node"));
  EXPECT_FALSE(an_old_roster_does_not_bar_a_new_node());
}

TEST_F(MemberMutants, ARosterThatIsBelievedBeforeItsCommitIsFound) {
  ASSERT_TRUE(choose_mutant("uncommitted-roster-is-believed"));
  EXPECT_FALSE(an_uncommitted_removal_stops_nobody(1));
}

TEST_F(MemberMutants, ANoticeOfRemovalThatIsIgnoredIsFound) {
  ASSERT_TRUE(choose_mutant("removal-notice-ignored"));
  EXPECT_FALSE(a_leaving_node_accepts_no_write_that_it_may_lose(1));
}

TEST_F(MemberMutants, ALoneNodeThatYieldsToOneClaimIsFound) {
  ASSERT_TRUE(choose_mutant("one-claim-takes-the-data"));
  EXPECT_FALSE(only_a_majority_makes_a_lone_node_yield(1));
}

TEST_F(MemberMutants, ALessProtectedNodeThatIsTakenInIsFound) {
  ASSERT_TRUE(choose_mutant("less-protected-node-is-taken-in"));
  EXPECT_FALSE(a_less_protected_node_gets_no_data(1));
}

TEST_F(MemberMutants, ALateRequestThatIsObeyedIsFound) {
  ASSERT_TRUE(choose_mutant("late-member-request"));
  EXPECT_FALSE(a_late_request_undoes_nothing(1));
}

}  // namespace
}  // namespace coterie::node::testing
