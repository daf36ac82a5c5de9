// See number.h.
#include "coterie/tools/picture/plot/number.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/random.h"

namespace coterie::picture {

namespace {

constexpr int plain_digits_max = 7;     // 9,999,999 is still read at a glance
constexpr int plain_zeros_max = 4;      // as is 0.0001
constexpr int value_digits = 6;         // of a value without an error
constexpr int value_decimals_max = 12;  // of a percentage near 100
constexpr double whole_below = 1e15;    // a double is exact there
constexpr int64_t few_digits_max = 10;  // "10 x 10^-9" reads as well as "1.0 x 10^-8"

// Of what stands before the point.
std::string grouped(std::string digits) {
  size_t whole = std::min(digits.find('.'), digits.size());
  const size_t first = digits.starts_with('-') ? 1 : 0;
  while (whole > first + 3) digits.insert(whole -= 3, ",");
  return digits;
}

// digits * 10^-decimals.
std::string fixed(int64_t digits, int decimals) {
  std::string text = std::to_string(std::abs(digits));
  if (decimals > 0) {
    const auto places = static_cast<size_t>(decimals);
    if (text.size() <= places) text.insert(0, places + 1 - text.size(), '0');
    text.insert(text.size() - places, ".");
  }
  return (digits < 0 ? "-" : "") + grouped(text);
}

std::string power_text(int exponent, Alphabet alphabet) {
  const std::string plain = std::to_string(exponent);
  if (alphabet == Alphabet::ascii) return plain;
  constexpr std::array<std::string_view, 10> raised{"⁰", "¹", "²", "³", "⁴",
                                                    "⁵", "⁶", "⁷", "⁸", "⁹"};
  std::string text;
  for (const char c : plain) text += c == '-' ? "⁻" : raised[static_cast<size_t>(c - '0')];
  return text;
}

std::string times_power(const std::string& factor, int exponent, Alphabet alphabet) {
  const std::string power = power_text(exponent, alphabet);
  return alphabet == Alphabet::ascii ? factor + "e" + power : factor + "×10" + power;
}

std::string without_last_zeros(std::string text) {
  if (text.find('.') == std::string::npos) return text;
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text;
}

struct Duration {
  std::string_view name;
  double size_ns;
  double stays_below;  // more of them are told in a larger unit
  double worth;        // so many make it the better unit
};
constexpr std::array<Duration, 7> durations{{{"ns", 1, 10'000, 0},
                                             {"us", 1e3, 10'000, 1},
                                             {"ms", 1e6, 10'000, 1},
                                             {"s", 1e9, 600, 1},
                                             {"min", 6e10, 600, 3},
                                             {"h", 3.6e12, 100, 3},
                                             {"days", 8.64e13, 1e300, 3}}};

const Duration* duration_of(std::string_view unit) {
  if (unit == "µs") unit = "us";
  for (const Duration& one : durations) {
    if (one.name == unit) return &one;
  }
  return nullptr;
}

std::string unit_name(std::string_view name, Alphabet alphabet) {
  if (name == "us" || name == "µs") return alphabet == Alphabet::ascii ? "us" : "µs";
  return readable(name, readable_bytes_usual, alphabet);
}

}  // namespace

double power_of_ten(int exponent) {
  double power = 1;
  for (int i = 0; i < std::abs(exponent); ++i) power *= 10;
  return exponent < 0 ? 1 / power : power;
}

bool is_drawable(double value) {
  if (!std::isfinite(value)) return false;
  return value == 0 || (std::fabs(value) < power_of_ten(powers_max) &&
                        std::fabs(value) > power_of_ten(-powers_max));
}

int magnitude(double value) {
  const double size = std::fabs(value);
  COTERIE_ASSERT(size > power_of_ten(-2 * powers_max) && size < power_of_ten(2 * powers_max));
  constexpr double log_of_ten = 2.302585092994046;
  int exponent = static_cast<int>(std::floor(portable_log(size) / log_of_ten));
  // The logarithm may err by a hair at a power of ten.
  while (Decimal{1, exponent}.value() > size) --exponent;
  while (Decimal{1, exponent + 1}.value() <= size) ++exponent;
  return exponent;
}

double Decimal::value() const {
  const auto whole = static_cast<double>(digits);
  // Division by an exact power gives the double nearest to the decimal number.
  return exponent < 0 ? whole / power_of_ten(-exponent) : whole * power_of_ten(exponent);
}

std::optional<Decimal> as_round_number(double value, int digits_most) {
  if (value == 0) return Decimal{};
  if (!is_drawable(value)) return std::nullopt;
  const int last = magnitude(value) - digits_most + 1;
  const double digits = last < 0 ? value * power_of_ten(-last) : value / power_of_ten(last);
  Decimal number{static_cast<int64_t>(std::floor(digits + 0.5)), last};
  if (std::fabs(number.value() - value) > std::fabs(value) * 1e-12) return std::nullopt;
  while (number.digits != 0 && number.digits % 10 == 0) number.digits /= 10, ++number.exponent;
  return number;
}

std::vector<std::string> numbers_alike(const std::vector<Decimal>& numbers, Alphabet alphabet) {
  int last = 0;  // the exponent that all can be written with
  bool any = false;
  double largest = 0;
  for (const Decimal& number : numbers) {
    if (number.digits == 0) continue;
    last = any ? std::min(last, number.exponent) : number.exponent;
    largest = std::max(largest, std::fabs(number.value()));
    any = true;
  }
  std::vector<std::string> texts;
  texts.reserve(numbers.size());
  const int first = largest > 0 ? magnitude(largest) : 0;
  const bool plain = first < plain_digits_max && first >= -plain_zeros_max;
  const bool few = largest <= Decimal{few_digits_max, last}.value();
  const int power = plain ? 0 : few ? last : first;
  const int decimals = std::max(0, power - last);
  for (const Decimal& number : numbers) {
    int64_t digits = number.digits;
    for (int i = number.exponent; digits != 0 && i > std::min(last, power); --i) digits *= 10;
    const std::string text = fixed(digits, digits == 0 && !plain ? 0 : decimals);
    texts.push_back(plain || digits == 0 ? text : times_power(text, power, alphabet));
  }
  return texts;
}

std::string number_alone(const Decimal& number, Alphabet alphabet) {
  const std::string text = numbers_alike({number}, alphabet)[0];
  // A power of ten is known by its exponent alone.
  if (alphabet == Alphabet::unicode && text.starts_with("1×")) {
    return text.substr(std::string_view("1×").size());
  }
  return text;
}

std::string value_text(double value, double error, std::string_view unit, Alphabet alphabet) {
  if (value == 0) return "0";
  const int first = magnitude(value);
  int decimals = value_digits - 1 - first;
  if (is_drawable(error) && error > 0) {
    // The error's first digit, and the second where the first is small: as physicists round.
    const int place = magnitude(error);
    const bool second = error < 3.55 * power_of_ten(place);
    decimals = std::min((second ? 1 : 0) - place, value_decimals_max - first);
  } else if (unit == "%" && value > 90 && value < 100) {
    decimals = std::max(decimals, 2 - magnitude(100 - value));
  }
  decimals = std::min(decimals, value_decimals_max - std::min(first, 0));
  if (first < -plain_zeros_max || std::fabs(value) >= whole_below) {
    const int digits = std::clamp(decimals + first, 0, value_digits - 1);
    const double factor = first < 0 ? value * power_of_ten(-first) : value / power_of_ten(first);
    return times_power(without_last_zeros(fmt::format("{:.{}f}", factor, digits)), first, alphabet);
  }
  const std::string text = fmt::format("{:.{}f}", value, std::max(decimals, 0));
  return grouped(error > 0 ? text : without_last_zeros(text));
}

bool is_duration(std::string_view unit) { return duration_of(unit) != nullptr; }

Unit readable_unit(std::string_view unit, double largest, Alphabet alphabet) {
  const Duration* own = duration_of(unit);
  if (own == nullptr || largest == 0 || (largest >= 0.1 && largest < own->stays_below)) {
    return {unit_name(unit, alphabet), 1};
  }
  const Duration* best = durations.data();
  for (const Duration& one : durations) {
    if (largest * own->size_ns >= one.worth * one.size_ns) best = &one;
  }
  return {unit_name(best->name, alphabet), best->size_ns / own->size_ns};
}

std::string duration_alone(const Decimal& number, std::string_view unit, Alphabet alphabet) {
  const Duration* own = duration_of(unit);
  COTERIE_ASSERT(own != nullptr);
  // Below a second the units are powers of a thousand: only the exponent moves.
  if (own->size_ns > durations[3].size_ns || number.digits == 0) {
    return number_alone(number, alphabet) + " " + unit_name(unit, alphabet);
  }
  const double size_ns = std::fabs(number.value()) * own->size_ns;
  const Duration* best = durations.data();
  for (size_t i = 1; i < 4; ++i) {
    if (size_ns >= durations[i].size_ns * (1 - 1e-9)) best = &durations[i];
  }
  const int shift = magnitude(own->size_ns) - magnitude(best->size_ns);
  return number_alone({number.digits, number.exponent + shift}, alphabet) + " " +
         unit_name(best->name, alphabet);
}

}  // namespace coterie::picture
