// Cities, and how long light in a fibre takes between them.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/course/labs/05-geo/sphere.h"

namespace coterie::labs {

struct City {
  std::string_view name;   // as a setting
  std::string_view title;  // "New York"
  Place place;
};

inline constexpr std::array<City, 7> cities = {{{"new-york", "New York", {40.7, -74.0}},
                                                {"california", "California", {37.4, -122.1}},
                                                {"london", "London", {51.5, -0.1}},
                                                {"mumbai", "Mumbai", {19.1, 72.9}},
                                                {"singapore", "Singapore", {1.35, 103.8}},
                                                {"tokyo", "Tokyo", {35.7, 139.7}},
                                                {"sydney", "Sydney", {-33.9, 151.2}}}};

std::vector<std::string> city_names();  // as settings
std::vector<std::string> city_titles();
size_t city_of(std::string_view name);  // REQUIRES: there is one

// There and back, in ms: light makes 200 km a millisecond in glass, on a way that is `detour` times
// as long as the great circle. Within a city: 1 ms.
double round_trip_ms(const Place& a, const Place& b, double detour);
double round_trip_ms(size_t a, size_t b, double detour);

// The cities by their distance from one, itself first.
std::vector<size_t> nearest_first(size_t city);

// What a write waits for at a leader with followers this far away: of n replicas, leader included,
// n/2 followers (rounded down) must have it, so the answer of the n/2-th nearest one counts.
// Sorts them.
double commit_ms(std::vector<double> follower_round_trips_ms);

}  // namespace coterie::labs
