// Formats the numbers of a plot as people write them: 1,200 and not 1.2e+03, 99.9990 with the nines
// that matter, 5 s and not 5000000 us. Nothing here asks the locale or libm, so that a plot is the
// same to the byte everywhere.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/text/readable.h"

namespace coterie::picture {

// What is farther from 1 than this many powers of ten is no measurement, and not drawn. Sums and
// differences of what is drawn may be twice as far.
inline constexpr int powers_max = 70;
bool is_drawable(double value);  // finite, and 0 or within powers_max

double power_of_ten(int exponent);
int magnitude(double value);  // 1 <= |value| / 10^magnitude < 10. REQUIRES: not 0

// digits * 10^exponent, exactly: what a round number is before it is a double.
struct Decimal {
  int64_t digits = 0;
  int exponent = 0;

  double value() const;
  bool operator==(const Decimal&) const = default;
};

// The number of at most `digits_most` digits that `value` is; none: it is not round.
std::optional<Decimal> as_round_number(double value, int digits_most = 4);

// The numbers along one axis, alike: all with the same decimals, or all as multiples of the same
// power of ten where plain ones would be long.
std::vector<std::string> numbers_alike(const std::vector<Decimal>& numbers, Alphabet alphabet);
// One that stands for itself: "0.01", "10,000", "10^-6".
std::string number_alone(const Decimal& number, Alphabet alphabet);

// A value as it is told beside a plot. With an error as precisely as that allows; without one, six
// digits, and of a percentage near 100 as many as tell how near. REQUIRES: drawable.
std::string value_text(double value, double error, std::string_view unit, Alphabet alphabet);
// The unit in which an axis is read most easily.
struct Unit {
  std::string name;
  double size = 1;  // of the axis's own units
};

// Durations move between ns and days: `largest` of 5,000,000 us gives s. All else stays.
Unit readable_unit(std::string_view unit, double largest, Alphabet alphabet);
bool is_duration(std::string_view unit);
// A duration with its own unit, "100 us", for an axis that spans many. REQUIRES: is_duration(unit).
std::string duration_alone(const Decimal& number, std::string_view unit, Alphabet alphabet);

}  // namespace coterie::picture
