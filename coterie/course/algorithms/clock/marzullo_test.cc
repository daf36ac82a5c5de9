// Marzullo's algorithm: where most clocks agree, and what the wrong ones among them can do.
#include "coterie/course/algorithms/clock/marzullo.h"

#include <algorithm>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace coterie::clock {
namespace {

Interval between(int64_t low, int64_t high) { return {{low}, {high}}; }

TEST(Marzullo, FindsWhereMostSourcesOverlap) {
  EXPECT_EQ(most_agree({between(8, 12), between(11, 13), between(10, 12)}),
            (Agreement{between(11, 12), 3}));
  EXPECT_EQ(most_agree({between(8, 12), between(11, 13), between(14, 15)}),
            (Agreement{between(11, 12), 2}));
  EXPECT_EQ(most_agree({between(8, 9), between(9, 10)}), (Agreement{between(9, 9), 2}));
  EXPECT_EQ(most_agree({between(5, 6), between(1, 2)}), (Agreement{between(1, 2), 1}));
  EXPECT_EQ(most_agree({}), Agreement{});
}

TEST(Marzullo, TwoWrongClocksOfFiveMoveNothingThreeMoveEverything) {
  std::vector<Interval> clocks{between(99, 103), between(98, 101), between(100, 104),
                               between(500, 510), between(500, 510)};
  EXPECT_EQ(most_agree(clocks), (Agreement{between(100, 101), 3}));
  EXPECT_EQ(tolerate(clocks, 2), between(100, 101));
  EXPECT_EQ(tolerate(clocks, 1), std::nullopt);  // no four agree: more than one must be wrong
  clocks[0] = between(500, 510);
  EXPECT_EQ(most_agree(clocks), (Agreement{between(500, 510), 3}));
}

TEST(Marzullo, SurelyHoldsAllPlacesWhereTheTruthMayBe) {
  // With one wrong clock of three the truth may lie in either overlap.
  const std::vector<Interval> clocks{between(0, 10), between(0, 2), between(8, 10)};
  EXPECT_EQ(tolerate(clocks, 1), between(0, 10));
  EXPECT_EQ(most_agree(clocks), (Agreement{between(0, 2), 2}));
}

std::vector<Interval> any_intervals(int64_t truth, size_t right, size_t wrong) {
  std::vector<Interval> intervals;
  for (size_t i = 0; i < right; ++i)
    intervals.push_back(
        between(truth - *rc::gen::inRange(0, 15), truth + *rc::gen::inRange(0, 15)));
  for (size_t i = 0; i < wrong; ++i) {
    const int64_t low = *rc::gen::inRange(0, 60);
    intervals.push_back(between(low, low + *rc::gen::inRange(0, 15)));
  }
  return intervals;
}

RC_GTEST_PROP(MarzulloProperty, IsWhatCountingAtEveryPointFinds, ()) {
  const auto intervals = any_intervals(30, *rc::gen::inRange<size_t>(0, 5), 4);
  const auto agree_at = [&](int64_t point) {
    return static_cast<size_t>(std::count_if(intervals.begin(), intervals.end(),
                                             [&](auto each) { return each.contains({point}); }));
  };
  size_t most = 0;
  for (int64_t point = 0; point < 80; ++point) most = std::max(most, agree_at(point));
  const Agreement found = most_agree(intervals);
  RC_ASSERT(found.sources == most);
  for (int64_t point = 0; point <= found.interval.high.ns; ++point)
    RC_ASSERT((agree_at(point) == most) == found.interval.contains({point}));
  for (size_t allowed = 0; allowed < intervals.size(); ++allowed) {
    std::optional<Interval> expected;
    for (int64_t point = 0; point < 80; ++point) {
      if (agree_at(point) < intervals.size() - allowed) continue;
      if (!expected) expected = between(point, point);
      expected->high = {point};
    }
    RC_ASSERT(tolerate(intervals, allowed) == expected);
  }
}

RC_GTEST_PROP(MarzulloProperty, HoldsTheTruthAndIsNoWiderThanItsSources, ()) {
  const size_t wrong = *rc::gen::inRange<size_t>(0, 4);
  const size_t right = *rc::gen::inRange<size_t>(wrong + 1, 3 * wrong + 3);
  const auto intervals = any_intervals(30, right, wrong);
  const auto found = tolerate(intervals, wrong);
  RC_ASSERT(found.has_value());
  RC_ASSERT(found->contains({30}));
  const auto widest_of = [&](size_t sources) {
    Duration widest;
    for (size_t i = 0; i < sources; ++i) widest = std::max(widest, intervals[i].width());
    return widest;
  };
  RC_ASSERT(found->width() <= widest_of(intervals.size()));
  if (right > 2 * wrong) RC_ASSERT(found->width() <= widest_of(right));
}

}  // namespace
}  // namespace coterie::clock
