// See course.h.
#include "coterie/course/labs/05-geo/course.h"

#include <algorithm>

#include "coterie/course/labs/05-geo/sphere.h"

namespace coterie::labs {

namespace {

constexpr Place servers[] = {{40, -75}, {37, -122}, {51, 0}, {1, 103}, {-33, 151}};

struct User {
  std::string_view name;
  Place place;
};
constexpr User users[] = {{"New York", {40, -74}},
                          {"London", {51, -0.1}},
                          {"Singapore", {1.3, 103.8}},
                          {"Sydney", {-33.9, 151.2}},
                          {"Mumbai", {19, 72.8}}};

double latency_ms(const Place& a, const Place& b, Earth earth) {
  return earth == Earth::map ? 10 * map_degrees(a, b) : great_circle_km(a, b) / 100;
}

}  // namespace

std::vector<Latency> course_table(Earth earth) {
  std::vector<Latency> table;
  for (const User& user : users) {
    Latency line{user.name, latency_ms(user.place, servers[0], earth), 0};
    line.nearest_ms = line.central_ms;
    for (const Place& server : servers)
      line.nearest_ms = std::min(line.nearest_ms, latency_ms(user.place, server, earth));
    table.push_back(line);
  }
  return table;
}

std::vector<Latency> printed_table() {
  return {{"New York", 10.0, 10.0},
          {"London", 757.0, 1.0},
          {"Singapore", 1829.4, 8.5},
          {"Sydney", 2379.7, 9.2},
          {"Mumbai", 1492.8, 351.6}};
}

double average_saved_percent(const std::vector<Latency>& table) {
  double sum = 0;
  for (const Latency& line : table) sum += line.saved_percent();
  return sum / static_cast<double>(table.size());
}

}  // namespace coterie::labs
