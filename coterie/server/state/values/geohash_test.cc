// Searches beside a look at every place, where cells are at their worst: near the poles, across the
// date line, for areas of half the earth.
#include "coterie/server/state/values/geohash.h"

#include <algorithm>
#include <cmath>

#include <gtest/gtest.h>

#include "coterie/base/random.h"

namespace coterie::state::geo {
namespace {

Point near(const Point& point, double degrees, Random& random) {
  const auto offset = [&] { return (2 * random.unit() - 1) * degrees; };
  return {std::remainder(point.longitude + offset(), 360),
          std::clamp(point.latitude + offset(), -85.05112878, 85.05112878)};
}

bool is_within(const Point& center, const Shape& shape, const Point& point) {
  if (!shape.box) return distance_meters(center, point) <= shape.half_width_meters;
  const Point corner{center.longitude, point.latitude};
  return distance_meters(center, corner) <= shape.half_height_meters &&
         distance_meters(point, corner) <= shape.half_width_meters;
}

TEST(Geohash, EveryPointOfAnAreaIsInExactlyOneRange) {
  Random random(1);
  int found = 0;
  for (int run = 0; run < 3000; ++run) {
    const double degrees = std::ldexp(360, -static_cast<int>(random.below(26)));
    Point center = near({}, 100, random);
    if (run % 3 == 0) center = near({180, center.latitude}, degrees, random);
    Shape shape{run % 2 == 0, random.unit() * degrees * 1e5, random.unit() * degrees * 1e5};
    if (run % 101 == 0) shape.half_width_meters = HUGE_VAL;
    if (!shape.box) shape.half_height_meters = shape.half_width_meters;
    const Area area(center, shape);
    const auto ranges = area.ranges();
    for (int i = 0; i < 30; ++i) {
      const double score =
          score_of(i == 0 ? Point{180, center.latitude} : near(center, degrees * i / 10, random));
      const bool within = is_within(center, shape, point_of(score));
      ASSERT_EQ(area.distance_within(point_of(score)).has_value(), within) << run;
      if (!within) continue;
      ++found;
      const auto holds = [&](const ScoreRange& range) {
        return range.from <= score && score < range.below;
      };
      ASSERT_EQ(std::count_if(ranges.begin(), ranges.end(), holds), 1) << run;
    }
  }
  EXPECT_GT(found, 10'000);
}

TEST(Geohash, AnyScoreIsAPointOnTheMap) {
  for (const double score : {-HUGE_VAL, -1.0, 0.0, 0.5, 0x1p52, 0x1p63, 1e300, HUGE_VAL})
    EXPECT_TRUE(is_on_map(point_of(score))) << score;
}

TEST(Geohash, OppositePointsAreHalfACircleApart) {
  for (double latitude = 0; latitude < 85; latitude += 0.37)
    EXPECT_NEAR(distance_meters({-90, latitude}, {90, -latitude}), 20'020'734, 1);
}

}  // namespace
}  // namespace coterie::state::geo
