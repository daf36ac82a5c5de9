// The course's thousand balances, to the nanosecond.
#include "coterie/course/labs/07-batching/calls.h"

#include <gtest/gtest.h>

namespace coterie::labs::batch {

namespace {

const CallCost far{milliseconds(5), {}, {}};    // all of a call's 10 ms is the way
const CallCost slow{{}, milliseconds(10), {}};  // all of it is work
const CallCost item{{}, {}, microseconds(40)};

TEST(Calls, TheWayIsSharedByAllThatAreOnIt) {
  EXPECT_EQ(time_of({1'000, 1, 1}, far), seconds(10));
  EXPECT_EQ(time_of({1'000, 1, 10}, far), seconds(1));
  EXPECT_EQ(time_of({1'000, 1, 1'000}, far), milliseconds(10));
  EXPECT_EQ(time_of({1'000, 1'000, 1}, far), milliseconds(10));
}

TEST(Calls, WorkIsSharedByABatchAlone) {
  EXPECT_EQ(time_of({1'000, 1, 1}, slow), seconds(10));
  EXPECT_EQ(time_of({1'000, 1, 1'000}, slow), seconds(10));
  EXPECT_EQ(time_of({1'000, 1'000, 1}, slow), milliseconds(10));
  EXPECT_EQ(time_of({1'000, 1'000, 1}, item), milliseconds(40));
}

TEST(Calls, TheLastCallTakesWhatIsLeft) {
  EXPECT_EQ(time_of({10, 4, 1}, far), milliseconds(30));
  EXPECT_EQ(time_of({10, 4, 2}, item), microseconds(400));
}

}  // namespace

}  // namespace coterie::labs::batch
