// The planted bugs of slow and full disks. Without them the same runs pass in disks_test.cc.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "coterie/server/host/testing/disks_test_util.h"
#include "tests/mutants/mutant_test_util.h"

namespace coterie::node::testing {
namespace {

using DiskMutants = MutantTest;

TEST_F(DiskMutants, ALateVoteThatIsIgnoredCostsElections) {
  ASSERT_TRUE(choose_mutant("disk-late-vote-ignored"));
  bool found = false;
  for (uint64_t seed = 1; seed <= 10 && !found; ++seed) {
    const uint64_t terms = terms_of_failover({milliseconds(1), seconds(2)}, seed);
    found = terms == 0 || terms > 2;
  }
  EXPECT_TRUE(found);
}

TEST_F(DiskMutants, ASlowLeaderThatLeavesStopsWrites) {
  ASSERT_TRUE(choose_mutant("disk-slow-leader-always-leaves"));
  EXPECT_NE(writes_on_slow_disks(1, milliseconds(800), 1), "");
}

TEST_F(DiskMutants, ALogThatTakesTheReserveCannotRecover) {
  ASSERT_TRUE(choose_mutant("disk-log-takes-the-reserve"));
  EXPECT_THAT(crash_beside_other_files(1), ::testing::StartsWith("no way out"));
}

TEST_F(DiskMutants, AnOlderSnapshotThatStaysPreventsRecovery) {
  ASSERT_TRUE(choose_mutant("disk-older-snapshot-holds-the-room"));
  EXPECT_THAT(crash_between_two_snapshots(1), ::testing::StartsWith("no way out"));
}

TEST_F(DiskMutants, ALogThatTakesFreedRoomLeavesNoneForASnapshot) {
  ASSERT_TRUE(choose_mutant("disk-log-takes-freed-room"));
  std::string found;
  for (uint64_t seed = 1; seed <= 200 && found.empty(); ++seed)
    found = way_out_of_full_disks(3, 398u << 10, seed);
  EXPECT_THAT(found, ::testing::StartsWith("no way out"));
}

TEST_F(DiskMutants, RefusedDeletionsLeaveNoWayOut) {
  ASSERT_TRUE(choose_mutant("disk-full-refuses-deletions"));
  EXPECT_THAT(way_out_of_full_disks(1, 500'000, 1), ::testing::StartsWith("no way out"));
}

}  // namespace
}  // namespace coterie::node::testing
