// Parts, exact addition, the formula for the sum, and real workers.
#include <gtest/gtest.h>

#include "coterie/course/labs/25-parallel-sum/real.h"
#include "coterie/course/labs/25-parallel-sum/theory.h"

namespace coterie::labs::summing {

TEST(ParallelSum, EachTermIsInOnePart) {
  for (uint64_t terms = 0; terms < 40; ++terms) {
    for (size_t parts = 1; parts <= 9; ++parts) {
      uint64_t next = 1;
      for (const Range& range : split(terms, parts, Split::whole)) {
        EXPECT_EQ(range.first, next);
        EXPECT_LE(range.count - terms / parts, 1u);
        next += range.count;
      }
      EXPECT_EQ(next, terms + 1);
    }
  }
}

TEST(ParallelSum, ExactAdditionKeepsWhatADoubleDrops) {
  ExactSum sum;
  sum.add(0x1p52);
  for (int i = 0; i < 4; ++i) sum.add(1.25);
  EXPECT_EQ(sum.value(), 0x1p52 + 5);
  EXPECT_EQ(0x1p52 + 1.25 + 1.25 + 1.25 + 1.25, 0x1p52 + 4);
}

TEST(ParallelSum, FormulaAndExactSumAgreeToTheLastPlaces) {
  EXPECT_NEAR(expected_sum(100), 671.462947103148, 1e-12);
  for (const uint64_t terms : {100, 12'345, 1'000'000})
    EXPECT_DOUBLE_EQ(sum_of_roots({1, terms}).exact.value(),
                     expected_sum(static_cast<double>(terms)));
}

TEST(ParallelSum, ThreeProcessesShareTwoCoresEvenly) {
  Random random(1);
  EXPECT_DOUBLE_EQ(schedule({3, 2, seconds(1), seconds(36)}, random).seconds(), 3 + 18);
  EXPECT_DOUBLE_EQ(schedule({3, 8, seconds(1), seconds(36)}, random).seconds(), 3 + 12);
}

TEST(ParallelSum, RealWorkersFindTheSameBits) {
  const double expected = sum_of_roots({1, 100'003}).exact.value();
  for (size_t workers = 1; workers <= 8; ++workers) {
    for (const auto sum : {sum_by_processes, sum_by_threads})
      EXPECT_EQ(sum(split(100'003, workers, Split::whole)).value().exact.value(), expected);
  }
}

TEST(ParallelSum, RealWorkersWithTheCoursesPartsFindAThird) {
  EXPECT_NEAR(sum_by_processes(split(1'000'000, 8, Split::same_range)).value().rounded, 2.357e8,
              1e5);
}

}  // namespace coterie::labs::summing
