// The histogram against all values, sorted.
#include "coterie/client/guard/histogram.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <vector>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "coterie/base/random.h"

namespace coterie::guard {
namespace {

constexpr int64_t largest = std::numeric_limits<int64_t>::max();

// As evenly over the powers of two as latencies are.
rc::Gen<int64_t> values() {
  return rc::gen::map(rc::gen::pair(rc::gen::inRange(0, 63), rc::gen::arbitrary<uint64_t>()),
                      [](const std::pair<int, uint64_t>& drawn) {
                        return static_cast<int64_t>(drawn.second >> 1 >> drawn.first);
                      });
}

Histogram histogram_of(const std::vector<int64_t>& all) {
  Histogram histogram;
  for (const int64_t value : all) histogram.record(value);
  return histogram;
}

TEST(Histogram, IsEmptyAtFirst) {
  const Histogram histogram;
  EXPECT_EQ(histogram.count(), 0u);
  EXPECT_EQ(histogram.mean(), 0);
  EXPECT_EQ(histogram.quantile(0.99), 0);
}

TEST(Histogram, SmallValuesAreExact) {
  Histogram histogram;
  for (int64_t value = 1; value <= 100; ++value) histogram.record(value);
  EXPECT_EQ(histogram.quantile(0), 1);
  for (int percent = 1; percent <= 100; ++percent) {
    EXPECT_EQ(histogram.quantile(percent / 100.0), percent);
  }
  EXPECT_EQ(histogram.mean(), 50.5);
}

TEST(Histogram, FindsTheRankAmongManyToo) {
  for (const uint64_t all : {uint64_t{1'000}, uint64_t{1'000'000'000'000}}) {
    for (uint64_t thousandths = 1; thousandths < 1000; ++thousandths) {
      Histogram histogram;
      histogram.record(1, all / 1000 * thousandths);
      histogram.record(2, all / 1000 * (1000 - thousandths));
      ASSERT_EQ(histogram.quantile(static_cast<double>(thousandths) / 1000), 1) << thousandths;
    }
  }
}

// 99 calls take a millisecond, one takes a second. The mean of 11 ms is the latency of none.
TEST(Histogram, ShowsWhatTheMeanHides) {
  Histogram histogram;
  histogram.record(1'000'000, 990);
  histogram.record(1'000'000'000, 10);
  EXPECT_NEAR(histogram.mean(), 10.99e6, 1);
  EXPECT_NEAR(static_cast<double>(histogram.quantile(0.5)), 1e6, 1e6 / 64);
  EXPECT_EQ(histogram.quantile(0.999), 1'000'000'000);
}

TEST(Histogram, ItsMemoryIsBounded) {
  Histogram histogram;
  Random random(3);
  for (int i = 0; i < 200'000; ++i) {
    histogram.record(static_cast<int64_t>(random.next() >> (1 + random.below(63))));
  }
  histogram.record(largest);
  histogram.record(largest, 1'000'000'000'000);
  EXPECT_EQ(histogram.bytes(), Histogram::buckets_max * sizeof(uint64_t));
  EXPECT_LE(histogram.bytes(), 30u << 10);
  EXPECT_EQ(histogram.quantile(1), largest);
  EXPECT_NEAR(histogram.mean() / static_cast<double>(largest), 1, 1e-6);
}

RC_GTEST_PROP(HistogramProperty, AQuantileIsAtMostASixtyFourthTooHigh, ()) {
  std::vector<int64_t> all = *rc::gen::nonEmpty(rc::gen::container<std::vector<int64_t>>(values()));
  const Histogram histogram = histogram_of(all);
  std::sort(all.begin(), all.end());
  const int thousandths = *rc::gen::inRange(0, 1001);
  // The first of which that share, in whole numbers, is not above it.
  const size_t rank =
      std::max<size_t>((all.size() * static_cast<size_t>(thousandths) + 999) / 1000, 1);
  const int64_t exact = all[rank - 1];
  const int64_t found = histogram.quantile(thousandths / 1000.0);
  RC_ASSERT(found >= exact);
  RC_ASSERT(found - exact <= exact / 64);
  if (exact < 128) RC_ASSERT(found == exact);
  RC_ASSERT(histogram.least() == all.front());
  RC_ASSERT(histogram.most() == all.back());
}

RC_GTEST_PROP(HistogramProperty, MergingIsRecordingInOne, ()) {
  const auto one = *rc::gen::container<std::vector<int64_t>>(values());
  const auto two = *rc::gen::container<std::vector<int64_t>>(values());
  std::vector<int64_t> both = one;
  both.insert(both.end(), two.begin(), two.end());
  Histogram merged = histogram_of(one);
  merged.merge(histogram_of(two));
  RC_ASSERT(merged == histogram_of(both));
}

}  // namespace
}  // namespace coterie::guard
