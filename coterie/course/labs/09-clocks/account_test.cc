// The account that is deleted by somebody whose clock is behind.
#include "coterie/course/labs/09-clocks/account.h"

#include <gtest/gtest.h>

namespace coterie::labs::order {

namespace {

using Sites = std::array<std::string, 3>;
const Sites changed = {"changed", "changed", "changed"};
const Sites deleted = {"deleted", "deleted", "deleted"};

Deletion deletion(Duration skew, Duration later) { return {skew, later, milliseconds(35), false}; }

TEST(DeletedAccount, RisesWhenTheClockIsFurtherBehindThanTheDeletionIsLater) {
  EXPECT_EQ(delete_account(deletion(seconds(5), seconds(3))).by_wall, changed);
  EXPECT_EQ(delete_account(deletion(microseconds(3'000'001), seconds(3))).by_wall, changed);
  EXPECT_EQ(delete_account(deletion(seconds(3), seconds(3))).by_wall, deleted);
  EXPECT_EQ(delete_account(deletion({}, seconds(3))).by_wall, deleted);
}

TEST(DeletedAccount, StaysDeletedByLogicalTime) {
  const Remains remains = delete_account(deletion(seconds(5), seconds(3)));
  EXPECT_EQ(remains.by_lamport, deleted);
  EXPECT_EQ(remains.by_hybrid, deleted);
  EXPECT_EQ(remains.versions, deleted);
}

TEST(DeletedAccount, IsAConflictWhenLondonHasNotSeenTheChange) {
  const Remains remains = delete_account(deletion(seconds(5), milliseconds(20)));
  const Sites both = {"changed | deleted", "changed | deleted", "changed | deleted"};
  EXPECT_EQ(remains.versions, both);
  EXPECT_EQ(remains.by_hybrid, changed);  // whoever has the later stamp; nobody is told
}

TEST(DeletedAccount, IsToldAsItHappens) {
  const lab::Story told = tell_deletion(deletion(seconds(5), seconds(3)));
  ASSERT_EQ(told.events.size(), 5u);
  EXPECT_EQ(told.events[0].text, "New York changes the account at 10:00:00.000 by its clock");
  EXPECT_EQ(told.events[1].text, "London deletes the account at 09:59:58.000 by its clock");
  EXPECT_EQ(told.run.messages.size(), 4u);
}

}  // namespace

}  // namespace coterie::labs::order
