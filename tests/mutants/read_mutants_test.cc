// The planted bugs of read leases and of pipelined reads. Without them the same runs pass in
// read_paths_test.cc.
#include <algorithm>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "coterie/server/host/testing/reads_test_util.h"
#include "tests/mutants/hunt.h"
#include "tests/mutants/mutant_test_util.h"

namespace coterie::node::testing {
namespace {

using ReadMutants = MutantTest;

TEST_F(ReadMutants, OfLeasesGiveStaleReads) {
  for (const char* name : {"lease-without-margin", "lease-promise-forgotten-in-restart",
                           "lease-holder-ignores-new-entries", "lease-of-a-minority",
                           "lease-promise-not-kept", "lease-holder-not-awaited"}) {
    ASSERT_TRUE(choose_mutant(name));
    std::string found;
    for (uint64_t seed = 1; seed <= 60 && found.empty(); ++seed)
      found = leases_under_faults(seed, 10);
    EXPECT_THAT(found, ::testing::StartsWith("stale read")) << name;
  }
}

TEST_F(ReadMutants, ALeaseForAStalledHolderStopsWrites) {
  ASSERT_TRUE(choose_mutant("lease-renewed-for-stalled-holder"));
  EXPECT_EQ(leases_with_a_stalled_disk(1), "writes have stopped");
}

TEST_F(ReadMutants, AHolderThatIsBehindGivesStaleReads) {
  ASSERT_TRUE(choose_mutant("lease-holder-reads-while-behind"));
  std::string found;
  for (uint64_t seed = 1; seed <= 20 && found.empty(); ++seed)
    found = leases_with_a_returning_holder(seed);
  EXPECT_THAT(found, ::testing::StartsWith("stale read"));
}

TEST_F(ReadMutants, APipelinedReadSeesALaterWriteAfterASnapshot) {
  ASSERT_TRUE(choose_mutant("pipelined-read-outlives-snapshot"));
  EXPECT_EQ(read_between_writes(true), "$1\r\n2\r\n");
}

TEST_F(ReadMutants, AReadThatOvertakesMakesTheDataGoBackInTime) {
  ASSERT_TRUE(choose_mutant("pipelined-read-overtakes"));
  EXPECT_FALSE(std::ranges::is_sorted(reads_with_late_rounds()));
}

TEST_F(ReadMutants, APipelinedReadOutOfPlaceIsFoundByDrawnRuns) {
  EXPECT_TRUE(trial::hunt_in_test_run("pipelined-read-served-early"));
}

}  // namespace
}  // namespace coterie::node::testing
