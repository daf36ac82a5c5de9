// See world.h.
#include "coterie/course/labs/05-geo/world.h"

#include <algorithm>
#include <numeric>

#include "coterie/base/assert.h"
#include "coterie/base/majority.h"

namespace coterie::labs {

namespace {
constexpr double fibre_km_per_ms = 200;
constexpr double within_a_city_ms = 1;
}  // namespace

std::vector<std::string> city_names() {
  std::vector<std::string> names;
  names.reserve(cities.size());
  for (const City& city : cities) names.emplace_back(city.name);
  return names;
}

std::vector<std::string> city_titles() {
  std::vector<std::string> titles;
  titles.reserve(cities.size());
  for (const City& city : cities) titles.emplace_back(city.title);
  return titles;
}

size_t city_of(std::string_view name) {
  const auto found = std::find_if(cities.begin(), cities.end(),
                                  [&](const City& city) { return city.name == name; });
  COTERIE_ASSERT(found != cities.end());
  return static_cast<size_t>(found - cities.begin());
}

double round_trip_ms(const Place& a, const Place& b, double detour) {
  return std::max(within_a_city_ms, 2 * great_circle_km(a, b) / fibre_km_per_ms * detour);
}

double round_trip_ms(size_t a, size_t b, double detour) {
  return round_trip_ms(cities[a].place, cities[b].place, detour);
}

std::vector<size_t> nearest_first(size_t city) {
  std::vector<size_t> order(cities.size());
  std::iota(order.begin(), order.end(), 0);
  std::stable_sort(order.begin(), order.end(), [&](size_t a, size_t b) {
    return great_circle_km(cities[city].place, cities[a].place) <
           great_circle_km(cities[city].place, cities[b].place);
  });
  return order;
}

double commit_ms(std::vector<double> follower_round_trips_ms) {
  const size_t others = quorum::majority(follower_round_trips_ms.size() + 1) - 1;
  if (others == 0) return 0;
  std::sort(follower_round_trips_ms.begin(), follower_round_trips_ms.end());
  return follower_round_trips_ms[others - 1];
}

}  // namespace coterie::labs
