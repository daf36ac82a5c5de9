// Rounding at the borders between units.
#include "coterie/course/lab_runner/quantity.h"

#include <gtest/gtest.h>

namespace coterie::lab {

TEST(Quantity, HasThreeDigitsInTheUnitThatReadsBest) {
  EXPECT_EQ(to_three_digits(60.0001), 60);
  EXPECT_EQ(rounded_time(1.234e-9), "1.23 ns");
  EXPECT_EQ(rounded_time(0.9994), "999 ms");
  EXPECT_EQ(rounded_time(0.9996), "1 s");
  EXPECT_EQ(rounded_time(12'345), "12,300 s");
  EXPECT_EQ(rounded_size(0), "0 B");
  EXPECT_EQ(rounded_size(64'000), "64 kB");
}

}  // namespace coterie::lab
