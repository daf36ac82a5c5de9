// The fits find the constants that points were made with, and no better ones exist.
#include "coterie/course/labs/02-scaling/laws.h"

#include <cmath>

#include <gtest/gtest.h>

#include "coterie/base/random.h"

namespace coterie::labs::scale {

namespace {

using Kind = Law::Kind;

std::vector<Speedup> points_of(const Law& law) {
  std::vector<Speedup> points;
  for (const double n : {1, 2, 4, 8, 16, 32}) points.push_back({n, law.speedup(n)});
  return points;
}

TEST(Laws, NumbersOfTheBook) {
  const Law gunther{Kind::gunther, 0.02, 0.0005};
  EXPECT_EQ(gunther.best(), 44u);
  EXPECT_NEAR(gunther.speedup(44), 15.7, 0.05);
  EXPECT_NEAR((Law{Kind::amdahl, 0.05, 0}).speedup(20), 10.26, 0.01);
  EXPECT_NEAR((Law{Kind::gustafson, 0.05, 0}).speedup(20), 19.05, 1e-9);
}

TEST(Laws, EachIsFoundInItsOwnPoints) {
  for (const Law& law : {Law{Kind::amdahl, 0.1, 0}, Law{Kind::gustafson, 0.3, 0},
                         Law{Kind::gunther, 0.03, 0.002}, Law{Kind::gunther, 0, 0.01}}) {
    const Fit found = fit(law.kind, points_of(law));
    EXPECT_NEAR(found.law.a, law.a, 1e-12);
    EXPECT_NEAR(found.law.b, law.b, 1e-12);
    EXPECT_NEAR(found.error, 0, 1e-12);
  }
}

// The sum that is made least, for any constants.
double error_of(const Law& law, const std::vector<Speedup>& points) {
  double squares = 0;
  for (const auto& [n, times] : points) {
    const double off =
        law.kind == Kind::gustafson ? law.speedup(n) / times - 1 : times / law.speedup(n) - 1;
    squares += off * off;
  }
  return std::sqrt(squares / static_cast<double>(points.size()));
}

TEST(Laws, NoOtherConstantsFitBetter) {
  Random random(3);
  for (int i = 0; i < 200; ++i) {
    // Also points that are faster than a perfect division, where a constant would be negative.
    std::vector<Speedup> points =
        points_of({Kind::gunther, 0.05 * random.unit(), 0.01 * random.unit()});
    for (Speedup& point : points)
      if (point.machines > 1) point.times *= 0.5 + random.unit();
    for (const Kind kind : {Kind::amdahl, Kind::gustafson, Kind::gunther}) {
      const Fit best = fit(kind, points);
      EXPECT_GE(best.law.a, 0);
      EXPECT_GE(best.law.b, 0);
      EXPECT_NEAR(best.error, error_of(best.law, points), 1e-12);
      for (const double a : {0.0, -1e-3, 1e-3, -0.1, 0.1}) {
        for (const double b : {0.0, -1e-4, 1e-4, -0.01, 0.01}) {
          const Law other{kind, best.law.a + a, best.law.b + b};
          if (other.a < 0 || other.b < 0) continue;
          if (kind != Kind::gunther && (b != 0 || other.a > 1)) continue;
          EXPECT_GE(error_of(other, points), best.error - 1e-12);
        }
      }
    }
  }
}

}  // namespace

}  // namespace coterie::labs::scale
