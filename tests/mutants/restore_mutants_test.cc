// The planted bugs that need an operator's mistake to show: a backup in a member's directory. No
// drawn plan has that fault, because it breaks the promises that a trial checks, so two fixed
// schedules look for them. Without the bugs the same schedules pass in node_restore_test.cc.
#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "coterie/server/host/testing/restore_test_util.h"
#include "tests/mutants/mutant_test_util.h"

namespace coterie::node::testing {
namespace {

using RestoreMutants = MutantTest;

TEST_F(RestoreMutants, ARestoredDirectoryThatVotesIsFound) {
  ASSERT_TRUE(choose_mutant("restored-directory-votes"));
  EXPECT_FALSE(writes_survive_a_restored_backup(1));
}

TEST_F(RestoreMutants, DiscardedCommittedEntriesAreFound) {
  ASSERT_TRUE(choose_mutant("committed-entries-discarded"));
  EXPECT_FALSE(committed_entries_are_kept(1));
}

}  // namespace
}  // namespace coterie::node::testing
