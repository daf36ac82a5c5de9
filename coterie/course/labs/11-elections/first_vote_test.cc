// The share of split votes against numbers made by hand, and against elections.
#include "coterie/course/labs/11-elections/first_vote.h"

#include <gtest/gtest.h>

#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs {

namespace {

TEST(FirstVote, SplitsAsOftenAsTheorySays) {
  // Four wait, a request takes a tenth of the spread: 0.9^4, and all but 0 or 1 of four coins.
  EXPECT_NEAR(stands_alone(5, milliseconds(150)), 0.6561, 1e-12);
  EXPECT_NEAR(splits(5, milliseconds(150)), 1 - 0.6561 - 4 * 0.1 * 0.729, 1e-12);
  // Of three nodes two wait, and both votes are needed: one rival is one too many.
  EXPECT_NEAR(splits(3, milliseconds(150)), 1 - 0.81, 1e-12);
  EXPECT_EQ(splits(5, {}), 1);
  EXPECT_EQ(stands_alone(5, {}), 0);
}

TEST(FirstVote, HappensSoInElectionsOfAnySize) {
  for (const size_t nodes : {3, 4, 6, 9}) {
    lab::Share split;
    for (uint64_t seed = 0; seed < 2'000; ++seed)
      split.add(!first_vote(nodes, milliseconds(60), seed).elected);
    const double truth = splits(nodes, milliseconds(60));
    EXPECT_NEAR(split.share(), truth, 4 * split.standard_error(truth)) << nodes;
  }
}

}  // namespace

}  // namespace coterie::labs
