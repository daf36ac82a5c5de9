// The course's table (Module 01, section 3.4): users of one server in New York, or each of the
// nearest of five, by its own distances and by those of a round Earth.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace coterie::labs {

struct Latency {
  std::string_view user;
  double central_ms = 0;
  double nearest_ms = 0;
  double saved_percent() const { return 100 * (central_ms - nearest_ms) / central_ms; }
};

enum class Earth : uint8_t {
  map,    // ten milliseconds a degree, whichever way: the course's
  round,  // one millisecond for 100 km, as the course's comment says
};

std::vector<Latency> course_table(Earth earth);
std::vector<Latency> printed_table();  // what the course's code prints
double average_saved_percent(const std::vector<Latency>& table);

}  // namespace coterie::labs
