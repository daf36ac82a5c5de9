// See decimal.h.
#include "coterie/server/state/text/decimal.h"

#include <algorithm>
#include <utility>

#include "coterie/base/features.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state {

namespace {

// The bounds of long double, as exponents of ten.
constexpr int64_t exponent_max = 4932, exponent_min = -4951;
constexpr size_t text_bytes_max = 5 * 1024;
constexpr int64_t places_max = 17;

bool is_digit(char c) { return c >= '0' && c <= '9'; }

std::optional<int64_t> parse_exponent(std::string_view text) {
  bool minus = false;
  if (!text.empty() && (text[0] == '+' || text[0] == '-')) {
    minus = text[0] == '-';
    text.remove_prefix(1);
  }
  if (text.empty()) return std::nullopt;
  int64_t value = 0;
  for (char c : text) {
    if (!is_digit(c)) return std::nullopt;
    if (value < 1'000'000) value = value * 10 + (c - '0');
  }
  return minus ? -value : value;
}

std::optional<Decimal> parse_digits(std::string_view text) {
  Decimal decimal;
  bool seen_digit = false, seen_point = false;
  size_t i = 0;
  for (; i < text.size(); ++i) {
    if (text[i] == '.' && !seen_point) {
      seen_point = true;
    } else if (is_digit(text[i])) {
      seen_digit = true;
      if (seen_point) --decimal.exponent;
      if (text[i] != '0' || !decimal.digits.empty()) decimal.digits.push_back(text[i]);
    } else {
      break;
    }
  }
  if (!seen_digit) return std::nullopt;
  if (i < text.size()) {
    if (text[i] != 'e' && text[i] != 'E') return std::nullopt;
    const auto exponent = parse_exponent(text.substr(i + 1));
    if (!exponent) return std::nullopt;
    decimal.exponent += *exponent;
  }
  return decimal;
}

int compare_digits(const std::string& a, const std::string& b) {
  if (a.size() != b.size()) return a.size() < b.size() ? -1 : 1;
  return a.compare(b);
}

std::string sum_of(const std::string& a, const std::string& b) {
  const std::string& longer = a.size() < b.size() ? b : a;
  const std::string& shorter = a.size() < b.size() ? a : b;
  std::string sum = longer;
  int carry = 0;
  for (size_t i = 0; i < longer.size(); ++i) {
    char& place = sum[longer.size() - 1 - i];
    const int digit =
        place - '0' + (i < shorter.size() ? shorter[shorter.size() - 1 - i] - '0' : 0) + carry;
    place = static_cast<char>('0' + digit % 10);
    carry = digit / 10;
  }
  return carry > 0 ? "1" + sum : sum;
}

// REQUIRES: a is not less than b
std::string difference_of(const std::string& a, const std::string& b) {
  std::string difference = a;
  int borrow = 0;
  for (size_t i = 0; i < a.size(); ++i) {
    char& place = difference[a.size() - 1 - i];
    int digit = place - '0' - (i < b.size() ? b[b.size() - 1 - i] - '0' : 0) - borrow;
    borrow = digit < 0 ? 1 : 0;
    if (digit < 0) digit += 10;
    place = static_cast<char>('0' + digit);
  }
  return difference.substr(std::min(difference.find_first_not_of('0'), difference.size()));
}

Decimal rounded(const Decimal& value, bool halves_to_even) {
  const int64_t too_many = -places_max - value.exponent;
  if (too_many <= 0) return value;
  Decimal result{value.minus, {}, -places_max};
  const auto cut = static_cast<size_t>(too_many);
  if (cut > value.digits.size()) return result;
  result.digits = value.digits.substr(0, value.digits.size() - cut);
  const std::string_view rest = std::string_view(value.digits).substr(result.digits.size());
  const bool half = rest[0] == '5' && rest.find_first_not_of('0', 1) == rest.npos;
  const bool even = result.digits.empty() || (result.digits.back() - '0') % 2 == 0;
  if (rest[0] >= '5' && !(halves_to_even && half && even))
    result.digits = sum_of(result.digits, "1");
  return result;
}

}  // namespace

FloatText parse_float_text(std::string_view text) {
  using Kind = FloatText::Kind;
  if (text.empty() || text.size() >= text_bytes_max) return {};
  const bool minus = text[0] == '-';
  if (text[0] == '-' || text[0] == '+') text.remove_prefix(1);
  if (same_word(text, "inf") || same_word(text, "infinity"))
    return {Kind::infinite, {minus, {}, 0}};
  auto decimal = parse_digits(text);
  if (!decimal) return {};
  decimal->minus = minus;
  const int64_t magnitude = static_cast<int64_t>(decimal->digits.size()) + decimal->exponent;
  if (!decimal->digits.empty() && (magnitude > exponent_max + 1 || magnitude < exponent_min + 1))
    return {};
  return {Kind::number, *std::move(decimal)};
}

Decimal add(const Decimal& a, const Decimal& b) {
  if (a.digits.empty()) return b;
  if (b.digits.empty()) return a;
  Decimal sum;
  sum.exponent = std::min(a.exponent, b.exponent);
  const auto at_that_exponent = [&](const Decimal& value) {
    return value.digits + std::string(static_cast<size_t>(value.exponent - sum.exponent), '0');
  };
  const std::string first = at_that_exponent(a), second = at_that_exponent(b);
  if (a.minus == b.minus) {
    sum.minus = a.minus;
    sum.digits = sum_of(first, second);
    return sum;
  }
  const bool first_is_larger = compare_digits(first, second) >= 0;
  sum.minus = first_is_larger ? a.minus : b.minus;
  sum.digits = first_is_larger ? difference_of(first, second) : difference_of(second, first);
  return sum;
}

std::string decimal_text(const Decimal& value, uint16_t feature_level) {
  const Decimal kept = rounded(value, !predates(feature_level, Old::rounding_to_even));
  if (kept.digits.empty()) return "0";
  std::string text = kept.digits;
  if (kept.exponent >= 0) {
    text.append(static_cast<size_t>(kept.exponent), '0');
  } else {
    const auto behind = static_cast<size_t>(-kept.exponent);
    if (text.size() <= behind) text.insert(0, behind + 1 - text.size(), '0');
    text.insert(text.size() - behind, 1, '.');
    text.erase(text.find_last_not_of('0') + 1);
    if (text.back() == '.') text.pop_back();
  }
  return text == "0" ? text : (kept.minus ? "-" : "") + text;
}

std::optional<int64_t> whole_part(const Decimal& decimal, bool round_up) {
  const auto digits = static_cast<int64_t>(decimal.digits.size());
  const int64_t whole_digits = digits + decimal.exponent;
  if (whole_digits > 19) return std::nullopt;
  uint64_t whole = 0;
  for (int64_t i = 0; i < whole_digits; ++i) {
    whole = whole * 10 +
            (i < digits ? static_cast<uint64_t>(decimal.digits[static_cast<size_t>(i)] - '0') : 0);
  }
  const size_t rest_from = whole_digits < 0 ? 0 : static_cast<size_t>(whole_digits);
  const bool has_rest = rest_from < decimal.digits.size() &&
                        decimal.digits.find_first_not_of('0', rest_from) != std::string::npos;
  if (round_up && has_rest) ++whole;
  if (whole > static_cast<uint64_t>(INT64_MAX)) return std::nullopt;
  return static_cast<int64_t>(whole);
}

}  // namespace coterie::state
