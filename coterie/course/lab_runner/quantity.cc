// See quantity.h.
#include "coterie/course/lab_runner/quantity.h"

#include <array>
#include <cstdlib>

#include <fmt/format.h>

#include "coterie/course/lab_runner/number_text.h"

namespace coterie::lab {

namespace {

// Each unit is 1000 times the one before it.
std::string in_best_unit(double value, const std::array<const char*, 4>& units) {
  size_t unit = 0;
  for (; value >= 999.5 && unit + 1 < units.size(); ++unit) value /= 1000;
  return fmt::format("{} {}", rounded_number(value), units[unit]);
}

}  // namespace

double to_three_digits(double value) {
  return std::strtod(fmt::format("{:.2e}", value).c_str(), nullptr);
}

std::string rounded_number(double value) { return number_text(to_three_digits(value)); }

std::string rounded_time(double seconds) {
  return in_best_unit(1e9 * seconds, {"ns", "µs", "ms", "s"});
}

std::string rounded_size(double bytes) { return in_best_unit(bytes, {"B", "kB", "MB", "GB"}); }

}  // namespace coterie::lab
