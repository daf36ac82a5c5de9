// Distances on the sphere: also at the poles and across the date line.
#include "coterie/course/labs/05-geo/sphere.h"

#include <cmath>

#include <gtest/gtest.h>

#include "coterie/base/random.h"

namespace coterie::labs {

namespace {

TEST(Sphere, KnownDistances) {
  EXPECT_NEAR(great_circle_km({0, 0}, {0, 90}), 10'007.5, 0.1);
  EXPECT_NEAR(great_circle_km({0, 0}, {0, 180}), 20'015.1, 0.1);
  EXPECT_NEAR(great_circle_km({90, 17}, {-90, -120}), 20'015.1, 0.1);
  EXPECT_NEAR(great_circle_km({90, 0}, {90, 140}), 0, 1e-6);            // the pole is one place
  EXPECT_NEAR(great_circle_km({10, 179.5}, {10, -179.5}), 109.5, 0.1);  // the date line is none
  EXPECT_NEAR(map_degrees({10, 179.5}, {10, -179.5}), 359, 1e-9);       // on the course's map it is
  EXPECT_NEAR(great_circle_km({40.71, -74.01}, {51.51, -0.13}), 5'570, 5);
}

TEST(Sphere, AgreesWithTheHaversineFormula) {
  Random random(5);
  const auto radians = [](double degrees) { return degrees * M_PI / 180; };
  for (int i = 0; i < 2'000; ++i) {
    const Place a{180 * random.unit() - 90, 720 * random.unit() - 360};
    const Place b{180 * random.unit() - 90, 720 * random.unit() - 360};
    const double up = std::sin(radians(a.latitude - b.latitude) / 2);
    const double across = std::sin(radians(a.longitude - b.longitude) / 2);
    const double h =
        up * up + std::cos(radians(a.latitude)) * std::cos(radians(b.latitude)) * across * across;
    EXPECT_NEAR(great_circle_km(a, b), 2 * 6371 * std::asin(std::sqrt(std::fmin(1, h))), 1e-3);
  }
}

}  // namespace

}  // namespace coterie::labs
