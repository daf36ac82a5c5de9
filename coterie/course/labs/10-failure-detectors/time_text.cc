// See time_text.h.
#include "coterie/course/labs/10-failure-detectors/time_text.h"

#include <cmath>

#include <fmt/format.h>

#include "coterie/course/lab_runner/number_text.h"

namespace coterie::labs {

namespace {

// Two digits or so: 3.7, 12, 108.
std::string rounded(double value) {
  return lab::number_text(value < 9.95 ? std::round(10 * value) / 10 : std::round(value));
}

}  // namespace

std::string in_seconds(Duration duration) { return lab::amount_text(duration.seconds(), "s"); }

std::string often(double a_day) {
  const double days = 1 / a_day;
  if (std::fabs(a_day - 1) < 0.05) return "once a day";
  if (a_day > 1) return rounded(a_day) + " times a day";
  if (days < 1'000) return fmt::format("once in {} days", rounded(days));
  return fmt::format("once in {} years", rounded(days / 365.25));
}

}  // namespace coterie::labs
