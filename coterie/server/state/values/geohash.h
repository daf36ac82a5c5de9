// Places on the earth as scores of a sorted set. Longitude and latitude are each cut into 2^26
// intervals, and the bits of their numbers are interleaved (a geohash; Morton 1966). So the places
// in a cell of any coarser grid are one range of scores, and a search looks at a few ranges.
//
// The earth is Redis' sphere. All results have the same bits on every machine.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace coterie::state::geo {

struct Point {  // degrees
  double longitude = 0;
  double latitude = 0;
};

// The map ends at 85.05112878 degrees north and south, where Mercator's projection is a square.
bool is_on_map(const Point& point);
double score_of(const Point& point);  // REQUIRES: is_on_map(point)
// The middle of the score's cell. Any score gives some point on the map.
Point point_of(double score);
// The 11 letters of the standard geohash, whose latitudes go to the poles.
std::string standard_hash(const Point& point);
double distance_meters(const Point& from, const Point& to);

struct Shape {
  bool box = false;  // otherwise a circle, whose radius both of these are
  double half_width_meters = 0;
  double half_height_meters = 0;
  // If there are any, the shape is this polygon instead. Its edges are straight lines in degrees.
  std::vector<Point> vertices = {};
};

// The point from which distances within a polygon are measured: the mean of its vertices in space.
Point center_of(const std::vector<Point>& vertices);

struct ScoreRange {
  double from = 0;
  double below = 0;
};

class Area {
 public:
  // REQUIRES: is_on_map(center); no size is negative
  Area(const Point& center, const Shape& shape);

  // Up to ten that do not overlap and hold all points of the area; that of the center is first.
  std::vector<ScoreRange> ranges() const;
  // From the center, in meters. None: the point is outside.
  std::optional<double> distance_within(const Point& point) const;

 private:
  int first_grid_bits() const;
  void enclose_vertices();

  Point center_;
  Shape shape_;
  double center_cosine_;
  Point reach_;  // no point of the area is more degrees from the center
};

}  // namespace coterie::state::geo
