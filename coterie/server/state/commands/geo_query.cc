// See geo_query.h. Where two complaints are possible, the one of Redis is made.
#include "coterie/server/state/commands/geo_query.h"

#include <fmt/format.h>

#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state::geo {

namespace {

auto refuse_query(std::string_view error) { return fail(Fault::invalid, std::string(error)); }

class QueryParser {
 public:
  QueryParser(Syntax syntax, bool may_store, std::span<const std::string_view> args,
              const SortedSetValue& places)
      : syntax_(syntax), may_store_(may_store), words_(args), places_(places) {}

  Result<Query> parse() {
    if (syntax_ == Syntax::search_store) query_.destination = next();
    next();  // the key
    if (!by_keywords()) {
      COTERIE_CHECK(syntax_ == Syntax::radius ? take_point() : take_member());
      const Result<void> radius = take_radius();
      if (!radius && (from_point_ || places_.size() > 0)) return std::unexpected(radius.error());
    }
    while (!words_.empty()) {
      COTERIE_CHECK(take_option());
    }
    COTERIE_CHECK(check_whole());
    if (query_.count && !query_.any && query_.order == Order::as_found)
      query_.order = Order::nearest_first;
    return query_;
  }

 private:
  bool by_keywords() const { return syntax_ == Syntax::search || syntax_ == Syntax::search_store; }
  bool by_polygon() const { return !query_.shape.vertices.empty(); }
  std::string_view next() { return std::exchange(words_, words_.subspan(1)).front(); }
  // Takes the keyword if it comes next, with as many words behind it.
  bool takes(std::string_view keyword, size_t values = 0) {
    if (words_.size() <= values || !same_word(words_[0], keyword)) return false;
    next();
    return true;
  }

  Result<void> take_option() {
    if (takes("COUNT", 1)) return take_count();
    const bool has_other_shape = from_point_ || from_member_ || by_radius_ || query_.shape.box;
    if (!has_other_shape && takes("BYPOLYGON", 1)) return take_polygon();
    if (by_keywords() && !by_polygon()) {
      if (!from_point_ && takes("FROMMEMBER", 1)) return take_member();
      if (!from_member_ && takes("FROMLONLAT", 2)) return take_point();
      if (!query_.shape.box && takes("BYRADIUS", 2)) return take_radius();
      if (!by_radius_ && takes("BYBOX", 3)) return take_box();
    } else if (!by_keywords() && may_store_) {
      const bool distance = takes("STOREDIST", 1);
      if (distance || takes("STORE", 1)) {
        query_.store_distance = distance;
        query_.destination = next();
        return {};
      }
    }
    if (take_switch()) return {};
    return refuse_query(errors::syntax);
  }

  bool take_switch() {
    if (takes("WITHDIST")) return query_.with_distance = true;
    if (takes("WITHHASH")) return query_.with_hash = true;
    if (takes("WITHCOORD")) return query_.with_position = true;
    if (takes("ANY")) return query_.any = true;
    if (takes("ASC")) return query_.order = Order::nearest_first, true;
    if (takes("DESC")) return query_.order = Order::farthest_first, true;
    if (syntax_ == Syntax::search_store && takes("STOREDIST")) return query_.store_distance = true;
    return false;
  }

  Result<void> take_count() {
    const auto count = parse_integer(next());
    if (!count) return refuse_query(errors::not_an_integer);
    if (*count <= 0) return refuse_query("ERR COUNT must be > 0");
    query_.count = static_cast<uint64_t>(*count);
    return {};
  }

  Result<void> take_point() {
    from_point_ = true;
    const std::string_view longitude = next(), latitude = next();
    COTERIE_TRY(center, parse_point(longitude, latitude));
    query_.center = center;
    return {};
  }

  Result<void> take_member() {
    from_member_ = true;
    const auto score = places_.score(next());
    if (!score && places_.size() > 0)
      return refuse_query("ERR could not decode requested zset member");
    query_.center = point_of(score.value_or(0));
    return {};
  }

  Result<void> take_radius() {
    by_radius_ = true;
    const auto radius = parse_double(next());
    const std::string_view unit = next();
    if (!radius) return refuse_query("ERR need numeric radius");
    if (*radius < 0) return refuse_query("ERR radius cannot be negative");
    return set_size(*radius, *radius, unit);
  }

  Result<void> take_box() {
    query_.shape.box = true;
    const auto width = parse_double(next()), height = parse_double(next());
    if (!width) return refuse_query("ERR need numeric width");
    if (!height) return refuse_query("ERR need numeric height");
    if (*width < 0 || *height < 0) return refuse_query("ERR height or width cannot be negative");
    return set_size(*width / 2, *height / 2, next());
  }

  Result<void> take_polygon() {
    const auto count = parse_integer(next());
    if (!count) return refuse_query("ERR invalid number of vertices");
    if (*count < 3 || static_cast<uint64_t>(*count) > words_.size() / 2)
      return refuse_query("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
    if (*count > polygon_vertices_max)
      return refuse_query(
          fmt::format("ERR a polygon has at most {} vertices", polygon_vertices_max));
    query_.shape.vertices.resize(static_cast<size_t>(*count));
    for (Point& vertex : query_.shape.vertices) {
      const std::string_view longitude = next(), latitude = next();
      COTERIE_TRY(point, parse_point(longitude, latitude));
      vertex = point;
    }
    query_.center = center_of(query_.shape.vertices);
    return {};
  }

  Result<void> set_size(double half_width, double half_height, std::string_view unit) {
    COTERIE_TRY(meters, parse_unit(unit));
    query_.unit_meters = meters;
    query_.shape.half_width_meters = half_width * meters;
    query_.shape.half_height_meters = half_height * meters;
    return {};
  }

  Result<void> check_whole() const {
    if (query_.destination && query_.details() > 0) {
      return refuse_query(
          fmt::format("ERR {} is not compatible with WITHDIST, WITHHASH and WITHCOORD options",
                      by_keywords() ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS"));
    }
    const auto missing = [&](std::string_view options) {
      return refuse_query(fmt::format("ERR exactly one of {} can be specified for {}", options,
                                      may_store_ ? "GEOSEARCHSTORE" : "GEOSEARCH"));
    };
    if (!by_polygon() && !from_member_ && !from_point_) return missing("FROMMEMBER or FROMLONLAT");
    if (!by_polygon() && !by_radius_ && !query_.shape.box) return missing("BYRADIUS and BYBOX");
    if (query_.any && !query_.count)
      return refuse_query("ERR the ANY argument requires COUNT argument");
    return {};
  }

  Syntax syntax_;
  bool may_store_;
  std::span<const std::string_view> words_;
  const SortedSetValue& places_;
  Query query_;
  bool from_member_ = false, from_point_ = false, by_radius_ = false;
};

}  // namespace

Result<Point> parse_point(std::string_view longitude, std::string_view latitude) {
  const auto east = parse_double(longitude), north = parse_double(latitude);
  if (!east || !north) return refuse_query(errors::not_a_float);
  if (const Point point{*east, *north}; is_on_map(point)) return point;
  return refuse_query(fmt::format("ERR invalid longitude,latitude pair {:f},{:f}", *east, *north));
}

Result<double> parse_unit(std::string_view name) {
  if (same_word(name, "M")) return 1;
  if (same_word(name, "KM")) return 1000;
  if (same_word(name, "FT")) return 0.3048;
  if (same_word(name, "MI")) return 1609.34;
  return refuse_query("ERR unsupported unit provided. please use M, KM, FT, MI");
}

Result<Query> parse_query(Syntax syntax, bool may_store, std::span<const std::string_view> args,
                          const SortedSetValue& places) {
  return QueryParser(syntax, may_store, args, places).parse();
}

}  // namespace coterie::state::geo
