// The formula against a count over a grid of all three delays.
#include "coterie/course/labs/27-consistency/theory.h"

#include <gtest/gtest.h>

namespace coterie::labs::models {
namespace {

TEST(OvertakingTheory, AgreesWithCounting) {
  for (const int pause : {0, 25, 50, 120}) {
    int count = 0;
    for (int cell = 0; cell < 1'000'000; ++cell)
      count += cell % 100 + pause + cell / 100 % 100 < cell / 10'000 ? 1 : 0;
    EXPECT_NEAR(overtaken(pause / 100.0), count / 1e6, 1e-4) << pause;
  }
}

}  // namespace
}  // namespace coterie::labs::models
