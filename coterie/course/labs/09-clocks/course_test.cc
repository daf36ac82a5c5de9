// The course's comparison, on its own example and on those that it gets wrong.
#include "coterie/course/labs/09-clocks/course.h"

#include <gtest/gtest.h>

#include "coterie/course/labs/09-clocks/siblings.h"

namespace coterie::labs::order {

namespace {

using clock::Order;

TEST(CourseCompare, IsRightForClocksThatDiffer) {
  EXPECT_EQ(course_compare({1, 0, 0}, {0, 1, 0}), Order::concurrent);  // its own example
  EXPECT_EQ(course_compare({1, 0, 0}, {1, 1, 0}), Order::before);
  EXPECT_EQ(course_compare({2, 1, 0}, {1, 1, 0}), Order::after);
}

TEST(CourseCompare, CallsEqualClocksConcurrent) {
  EXPECT_EQ(course_compare({1, 2, 3}, {1, 2, 3}), Order::concurrent);
}

TEST(CourseCompare, ForgetsWhatTheShorterClockHasNot) {
  EXPECT_EQ(course_compare({1}, {1, 5}), Order::concurrent);  // before
}

// A vector for the key knows that a writer has missed something, not what.
TEST(Siblings, ExplodeWithoutDots) {
  for (const size_t clients : {2, 3, 5}) {
    EXPECT_EQ(versions_with_dots(clients, 10), clients);
    EXPECT_EQ(versions_without_dots(clients, 10), clients * 10);
  }
  EXPECT_EQ(versions_with_dots(1, 10), 1u);
  EXPECT_EQ(versions_without_dots(1, 10), 1u);
}

}  // namespace

}  // namespace coterie::labs::order
