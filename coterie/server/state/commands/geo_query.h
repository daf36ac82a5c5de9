// The arguments of commands on places (commands/geo.cc). Errors are the texts of replies.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/server/state/values/geohash.h"
#include "coterie/server/state/values/sorted_set.h"

namespace coterie::state::geo {

Result<Point> parse_point(std::string_view longitude, std::string_view latitude);  // on the map
Result<double> parse_unit(std::string_view name);                                  // in meters

// Each place near a polygon is compared with all of its edges.
inline constexpr int64_t polygon_vertices_max = 4096;

enum class Syntax : uint8_t { radius, radius_by_member, search, search_store };
enum class Order : uint8_t { as_found, nearest_first, farthest_first };

struct Query {
  Point center;
  Shape shape;
  double unit_meters = 1;
  Order order = Order::as_found;
  std::optional<uint64_t> count;
  bool any = false;  // the search ends when it has found `count`
  bool with_distance = false, with_hash = false, with_position = false;
  std::optional<std::string_view> destination;
  bool store_distance = false;  // as the score, in place of the geohash

  size_t details() const { return size_t{with_distance} + with_hash + with_position; }
};

// `args`: all of the command, whose arity fits. A center that is a member is looked up in `places`,
// unless there are none.
Result<Query> parse_query(Syntax syntax, bool may_store, std::span<const std::string_view> args,
                          const SortedSetValue& places);

}  // namespace coterie::state::geo
