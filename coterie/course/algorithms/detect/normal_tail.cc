// See normal_tail.h.
#include "coterie/course/algorithms/detect/normal_tail.h"

#include <cmath>

#include "coterie/base/assert.h"
#include "coterie/base/random.h"

namespace coterie::detect {

namespace {

constexpr double log_root_two_pi = 0.918938533204672742;  // ln sqrt(2 pi)

// The probability between 0 and z: the density times z + z^3/3 + z^5/(3*5) + ..., whose terms all
// have one sign (Marsaglia, "Evaluating the Normal Distribution", 2004).
double between_zero_and(double z) {
  double sum = z;
  double term = z;
  for (int n = 3; std::fabs(term) > 1e-18 * std::fabs(sum); n += 2) {
    term *= z * z / n;
    sum += term;
  }
  return sum * portable_exp(-z * z / 2 - log_root_two_pi);
}

}  // namespace

// Far out, one half minus the above would lose all digits; there the tail is the density divided by
// Laplace's continued fraction z + 1/(z + 2/(z + 3/(z + ...))).
double log_normal_tail(double z) {
  if (z < -9) return 0;  // less than 1e-18 away from certain
  if (z < 2) return portable_log(0.5 - between_zero_and(z));
  double fraction = z;
  for (int n = 80; n >= 1; --n) fraction = z + n / fraction;
  return -z * z / 2 - log_root_two_pi - portable_log(fraction);
}

double normal_tail_point(double log_probability) {
  COTERIE_ASSERT(log_probability < 0);
  double low = -9;
  double high = 1 + std::sqrt(-2 * log_probability);  // the tail is below exp(-z * z / 2)
  for (;;) {
    const double middle = low + (high - low) / 2;
    if (middle <= low || middle >= high) return high;
    (log_normal_tail(middle) > log_probability ? low : high) = middle;
  }
}

}  // namespace coterie::detect
