// See geohash.h. Distances are by the haversine formula (Sinnott 1984).
#include "coterie/server/state/values/geohash.h"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <string_view>
#include <utility>

#include "coterie/base/portable_math.h"

namespace coterie::state::geo {

namespace {

constexpr int axis_bits = 26;
constexpr double earth_radius_meters = 6372797.560856;
constexpr double half_equator_meters = 20037726.37;
constexpr double degree = std::numbers::pi / 180;
constexpr double margin = 1e-9;  // degrees around an area, for rounding

// From -limit to limit, in 2^bits intervals.
struct Axis {
  double limit;

  // The limit itself is in an interval behind the last, as in Redis.
  int64_t interval(double degrees, int bits = axis_bits) const {
    return static_cast<int64_t>(std::floor((degrees + limit) / (2 * limit) * (1 << bits)));
  }
  double edge(uint64_t number) const {
    return static_cast<double>(number) / (1 << axis_bits) * (2 * limit) - limit;
  }
  double middle(uint64_t number) const {
    return std::min((edge(number) + edge(number + 1)) / 2, limit);
  }
};
constexpr Axis longitudes{180}, latitudes{85.05112878}, standard_latitudes{90};

// Of every two groups of 2^i bits the lower.
constexpr uint64_t lower_groups[] = {0x5555555555555555, 0x3333333333333333, 0x0f0f0f0f0f0f0f0f,
                                     0x00ff00ff00ff00ff, 0x0000ffff0000ffff, 0x00000000ffffffff};

uint64_t to_even_bits(int64_t number) {
  auto bits = static_cast<uint64_t>(number);
  for (int i = 4; i >= 0; --i) bits = (bits | bits << (1 << i)) & lower_groups[i];
  return bits;
}

uint64_t from_even_bits(uint64_t bits) {
  bits &= lower_groups[0];
  for (int i = 0; i <= 4; ++i) bits = (bits | bits >> (1 << i)) & lower_groups[i + 1];
  return bits;
}

uint64_t cell_of(int64_t column, int64_t row) {
  return to_even_bits(column) << 1 | to_even_bits(row);
}

double cosine_of(double latitude) { return portable::cos(latitude * degree); }

double meters_north_or_south(const Point& from, const Point& to) {
  return earth_radius_meters * std::fabs(to.latitude * degree - from.latitude * degree);
}

// `cosines`: the product of those of both latitudes.
double haversine_meters(const Point& from, const Point& to, double cosines) {
  const double east = portable::sin((to.longitude * degree - from.longitude * degree) / 2);
  if (east == 0) return meters_north_or_south(from, to);
  const double north = portable::sin((to.latitude * degree - from.latitude * degree) / 2);
  const double half_chord = std::sqrt(north * north + cosines * east * east);
  return 2 * earth_radius_meters * portable::asin(std::min(half_chord, 1.0));
}

// The intervals of an axis that an area touches.
struct Span {
  Span(const Axis& axis, double degrees, double reach, int bits)
      : first(axis.interval(degrees - reach, bits)),
        center(axis.interval(degrees, bits)),
        last(axis.interval(degrees + reach, bits)) {}
  bool within_neighbours() const { return first >= center - 1 && last <= center + 1; }
  bool contains(int64_t interval) const { return first <= interval && interval <= last; }

  int64_t first, center, last;
};

// Both axes wrap around: for latitudes that only adds a cell in which nothing is found.
std::vector<ScoreRange> ranges_of(const Span& columns, const Span& rows, int bits) {
  // In Redis' order, which shows in replies that are not sorted.
  constexpr std::pair<int, int> neighbours[] = {{0, 0}, {0, 1},  {0, -1}, {1, 0},  {-1, 0},
                                                {1, 1}, {-1, 1}, {1, -1}, {-1, -1}};
  const int64_t last = (int64_t{1} << bits) - 1;
  const double scores_of_cell = std::ldexp(1, 2 * (axis_bits - bits));
  std::vector<ScoreRange> ranges;
  for (const auto& [east, north] : neighbours) {
    const int64_t column = columns.center + east, row = rows.center + north;
    if (!columns.contains(column) || !rows.contains(row)) continue;
    const double from = static_cast<double>(cell_of(column & last, row & last)) * scores_of_cell;
    if (std::none_of(ranges.begin(), ranges.end(), [&](auto& range) { return range.from == from; }))
      ranges.push_back({from, from + scores_of_cell});
  }
  constexpr ScoreRange on_the_limits{0x1p52, 0x1p54};
  if (columns.first < 0 || columns.last > last || rows.last > last) ranges.push_back(on_the_limits);
  return ranges;
}

// A line from a point inside towards the east crosses an odd number of edges.
bool encloses(const std::vector<Point>& vertices, const Point& point) {
  bool inside = false;
  Point from = vertices.back();
  for (const Point& to : vertices) {
    if ((from.latitude > point.latitude) != (to.latitude > point.latitude)) {
      const double share = (point.latitude - to.latitude) / (from.latitude - to.latitude);
      if (point.longitude < to.longitude + share * (from.longitude - to.longitude))
        inside = !inside;
    }
    from = to;
  }
  return inside;
}

}  // namespace

Point center_of(const std::vector<Point>& vertices) {
  double x = 0, y = 0, z = 0;
  for (const Point& vertex : vertices) {
    x += cosine_of(vertex.latitude) * portable::cos(vertex.longitude * degree);
    y += cosine_of(vertex.latitude) * portable::sin(vertex.longitude * degree);
    z += portable::sin(vertex.latitude * degree);
  }
  const double longitude = portable::atan2(y, x) / degree;
  const double latitude = portable::atan2(z, std::sqrt(x * x + y * y)) / degree;
  return {std::clamp(longitude, -longitudes.limit, longitudes.limit),
          std::clamp(latitude, -latitudes.limit, latitudes.limit)};
}

bool is_on_map(const Point& point) {
  return std::fabs(point.longitude) <= longitudes.limit &&
         std::fabs(point.latitude) <= latitudes.limit;
}

double score_of(const Point& point) {
  return static_cast<double>(
      cell_of(longitudes.interval(point.longitude), latitudes.interval(point.latitude)));
}

Point point_of(double score) {
  const auto cell = static_cast<uint64_t>(std::clamp(score, 0.0, 0x1p63));
  return {longitudes.middle(from_even_bits(cell >> 1)), latitudes.middle(from_even_bits(cell))};
}

std::string standard_hash(const Point& point) {
  constexpr std::string_view letters = "0123456789bcdefghjkmnpqrstuvwxyz";
  const uint64_t cell =
      cell_of(longitudes.interval(point.longitude), standard_latitudes.interval(point.latitude));
  std::string hash;
  for (int shift = 2 * axis_bits - 5; shift >= 0; shift -= 5) hash += letters[cell >> shift & 31];
  return hash + '0';
}

double distance_meters(const Point& from, const Point& to) {
  return haversine_meters(from, to, cosine_of(from.latitude) * cosine_of(to.latitude));
}

// The width spans most degrees at the latitude that is nearest to a pole.
Area::Area(const Point& center, const Shape& shape)
    : center_(center), shape_(shape), center_cosine_(cosine_of(center.latitude)) {
  if (!shape.vertices.empty()) {
    enclose_vertices();
    return;
  }
  const auto angle = [](double meters) {
    return std::min(meters / earth_radius_meters, std::numbers::pi);
  };
  reach_.latitude = angle(shape.half_height_meters) / degree + margin;
  const double farthest = std::min(std::fabs(center.latitude) + reach_.latitude, latitudes.limit);
  const double sine = portable::sin(angle(shape.half_width_meters) / 2) / cosine_of(farthest);
  reach_.longitude = 2 * portable::asin(std::min(sine, 1.0)) / degree + margin;
}

// The polygon is searched like the circle around its center that holds all vertices.
void Area::enclose_vertices() {
  for (const Point& vertex : shape_.vertices) {
    reach_.longitude =
        std::max(reach_.longitude, std::fabs(vertex.longitude - center_.longitude) + margin);
    reach_.latitude =
        std::max(reach_.latitude, std::fabs(vertex.latitude - center_.latitude) + margin);
    shape_.half_width_meters = std::max(shape_.half_width_meters, distance_meters(center_, vertex));
  }
}

// Cells somewhat larger than the area. Any would do; these are Redis', for the sake of the order.
int Area::first_grid_bits() const {
  const double width = shape_.half_width_meters, height = shape_.half_height_meters;
  const double radius = shape_.box ? std::sqrt(width * width + height * height) : width;
  const double latitude = std::fabs(center_.latitude);
  const int narrowing = (latitude > 66 ? 1 : 0) + (latitude > 80 ? 1 : 0);
  int bits = 1;
  while (bits < axis_bits && radius * (2 << (bits + narrowing)) < half_equator_meters) ++bits;
  return bits;
}

std::vector<ScoreRange> Area::ranges() const {
  for (int bits = first_grid_bits();; --bits) {
    const Span columns(longitudes, center_.longitude, reach_.longitude, bits);
    const Span rows(latitudes, center_.latitude, reach_.latitude, bits);
    if (bits == 1 || (columns.within_neighbours() && rows.within_neighbours()))
      return ranges_of(columns, rows, bits);
  }
}

std::optional<double> Area::distance_within(const Point& point) const {
  const double east_or_west = std::fabs(point.longitude - center_.longitude);
  if (std::fabs(point.latitude - center_.latitude) > reach_.latitude ||
      std::min(east_or_west, 360 - east_or_west) > reach_.longitude)
    return std::nullopt;
  const double cosine = cosine_of(point.latitude);
  const double distance = haversine_meters(center_, point, center_cosine_ * cosine);
  if (!shape_.vertices.empty())
    return encloses(shape_.vertices, point) ? std::optional(distance) : std::nullopt;
  if (!shape_.box)
    return distance <= shape_.half_width_meters ? std::optional(distance) : std::nullopt;
  const Point beside{center_.longitude, point.latitude};
  const bool within = meters_north_or_south(center_, point) <= shape_.half_height_meters &&
                      haversine_meters(point, beside, cosine * cosine) <= shape_.half_width_meters;
  return within ? std::optional(distance) : std::nullopt;
}

}  // namespace coterie::state::geo
