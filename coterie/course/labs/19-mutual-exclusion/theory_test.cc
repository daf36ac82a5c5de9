// The formulas of the lab against known values.
#include "coterie/course/labs/19-mutual-exclusion/theory.h"

#include <gtest/gtest.h>

#include "coterie/course/algorithms/exclusion/request_sets.h"

namespace coterie::labs::critical_section {

TEST(ExclusionTheory, RequestSetsHaveTheSizeOfProjectivePlanesAndOfASearch) {
  EXPECT_EQ(request_set_size(7), 3u);
  EXPECT_EQ(request_set_size(13), 4u);
  EXPECT_EQ(request_set_size(21), 5u);
  for (uint64_t n = 1; n <= exclusion::request_sets_max; ++n)
    EXPECT_EQ(request_set_size(n), exclusion::request_sets(n).front().size()) << n;
}

TEST(ExclusionTheory, TheSlowestTakesTheHarmonicNumber) {
  EXPECT_NEAR(slowest_of(10).mean, 7381.0 / 2520, 1e-12);
  EXPECT_NEAR(slowest_of(100'000).variance, 1.644934, 2e-5);  // Euler's pi^2 / 6
}

}  // namespace coterie::labs::critical_section
