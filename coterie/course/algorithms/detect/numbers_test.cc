// The numbers below the phi accrual detector: the window of recent values and the normal tail.
#include <cmath>
#include <numeric>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "coterie/course/algorithms/detect/normal_tail.h"
#include "coterie/course/algorithms/detect/recent.h"

namespace coterie::detect {
namespace {

TEST(NormalTail, IsAsExactAsItSays) {
  for (double z = -8.9; z < 37; z += 0.01) {
    const double truth = std::log(std::erfc(z / std::sqrt(2.0)) / 2);
    EXPECT_NEAR(log_normal_tail(z), truth, std::max(1e-13, 1e-15 * std::fabs(truth))) << z;
  }
  EXPECT_EQ(log_normal_tail(0), std::log(0.5));
  EXPECT_EQ(log_normal_tail(-1e300), 0);
  EXPECT_NEAR(log_normal_tail(1e6) / -5e11, 1, 1e-9);
}

TEST(NormalTail, HasAnInverse) {
  for (double probability : {0.999, 0.5, 0.1, 1e-3, 1e-8, 1e-300}) {
    const double z = normal_tail_point(std::log(probability));
    EXPECT_NEAR(log_normal_tail(z), std::log(probability), 1e-12) << probability;
  }
  EXPECT_NEAR(normal_tail_point(std::log(0.025)), 1.959963984540054, 1e-12);
}

RC_GTEST_PROP(Recent, IsTheMeanAndDeviationOfTheLastValues, ()) {
  const auto values = *rc::gen::nonEmpty(rc::gen::container<std::vector<int64_t>>(
      rc::gen::inRange<int64_t>(-1'000'000'000, 5'000'000'000)));
  const auto limit = *rc::gen::inRange<size_t>(1, 20);
  Recent recent(limit);
  for (const int64_t value : values) recent.add(value);
  const size_t count = std::min(limit, values.size());
  const std::vector<int64_t> last(values.end() - static_cast<ptrdiff_t>(count), values.end());
  const double mean = std::accumulate(last.begin(), last.end(), 0.0) / static_cast<double>(count);
  double squares = 0;
  for (const int64_t value : last) {
    squares += (static_cast<double>(value) - mean) * (static_cast<double>(value) - mean);
  }
  RC_ASSERT(recent.count() == count);
  RC_ASSERT(std::fabs(recent.mean() - mean) < 1e-3);
  RC_ASSERT(std::fabs(recent.deviation() - std::sqrt(squares / static_cast<double>(count))) < 1);
}

TEST(Recent, HoldsTheLargestValuesItMay) {
  Recent recent(Recent::limit_max);
  for (size_t i = 0; i < 2 * Recent::limit_max; ++i) recent.add(i % 2 == 0 ? INT64_MAX : INT64_MIN);
  EXPECT_EQ(recent.count(), Recent::limit_max);
  EXPECT_EQ(recent.mean(), 0);
  EXPECT_EQ(recent.deviation(), static_cast<double>(Recent::value_max));
}

}  // namespace
}  // namespace coterie::detect
