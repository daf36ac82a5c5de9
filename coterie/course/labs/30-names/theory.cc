// See theory.h.
#include "coterie/course/labs/30-names/theory.h"

#include <algorithm>
#include <cmath>
#include <numbers>

#include "coterie/base/random.h"

namespace coterie::labs::discovery {

namespace {

double calls_per_answer(double time_to_live) { return std::max(1.0, std::ceil(time_to_live)); }

}  // namespace

double expect_failing_share(double since_crash, double lease, double time_to_live) {
  const double ages = calls_per_answer(time_to_live);
  double sum = 0;
  for (int age = 0; age < ages; ++age) {
    const double asked = since_crash - age;
    sum += asked < 0 ? 1 : std::clamp(3 * (1 - asked / lease), 0.0, 1.0) / 2;
  }
  return sum / ages;
}

double expect_failed_calls(double lease, double time_to_live) {
  return (calls_per_answer(time_to_live) - 1) / 2 + 5 * lease / 12;
}

double expect_first_collision(double values) {
  constexpr double half_pi = std::numbers::pi / 2;
  return std::sqrt(half_pi * values) + 2.0 / 3 + std::sqrt(half_pi / values) / 12 -
         4 / (135 * values);
}

double collision_probability(double drawn, double values) {
  return 1 - portable_exp(-drawn * (drawn - 1) / (2 * values));
}

double drawn_for_collision(double probability, double values) {
  return 0.5 + std::sqrt(0.25 - 2 * values * portable_log(1 - probability));
}

}  // namespace coterie::labs::discovery
