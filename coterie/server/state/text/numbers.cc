// See numbers.h.
#include "coterie/server/state/text/numbers.h"

#include <charconv>
#include <cmath>

#include "coterie/server/state/text/decimal.h"

namespace coterie::state {

std::optional<int64_t> parse_integer(std::string_view text) {
  if (text.empty()) return std::nullopt;
  const bool negative = text[0] == '-';
  if (negative) text.remove_prefix(1);
  if (text.empty() || text.size() > 19) return std::nullopt;  // so the magnitude cannot overflow
  if (text[0] == '0' && (negative || text.size() > 1)) return std::nullopt;
  uint64_t magnitude = 0;
  for (const char c : text) {
    const auto digit = static_cast<unsigned>(c - '0');
    if (digit > 9) return std::nullopt;
    magnitude = magnitude * 10 + digit;
  }
  if (magnitude > uint64_t{INT64_MAX} + (negative ? 1 : 0)) return std::nullopt;
  return static_cast<int64_t>(negative ? 0 - magnitude : magnitude);
}

bool parse_unsigned(std::string_view text, uint64_t& value, int base) {
  const auto [end, fault] = std::from_chars(text.data(), text.data() + text.size(), value, base);
  return fault == std::errc{} && end == text.data() + text.size();
}

bool take_numbers(std::string_view& text, std::span<int64_t> numbers) {
  for (int64_t& number : numbers) {
    const size_t end = text.find(' ');
    number = parse_integer(text.substr(0, end)).value_or(-1);
    if (end == std::string_view::npos || number < 0) return false;
    text.remove_prefix(end + 1);
  }
  return true;
}

std::optional<uint64_t> parse_cursor(std::string_view text) {
  const bool minus = !text.empty() && text[0] == '-';
  if (!text.empty() && (text[0] == '-' || text[0] == '+')) {
    text.remove_prefix(1);
    if (text.empty()) return std::nullopt;
  }
  uint64_t value = 0;
  if (!text.empty() && !parse_unsigned(text, value)) return std::nullopt;
  return minus ? 0 - value : value;
}

IntegerText::IntegerText(int64_t value)
    : size(static_cast<size_t>(std::to_chars(digits, digits + sizeof digits, value).ptr - digits)) {
}

std::optional<double> parse_double(std::string_view text) {
  const bool minus = !text.empty() && text[0] == '-';
  if (!text.empty() && (text[0] == '-' || text[0] == '+')) text.remove_prefix(1);
  if (text.empty() || text[0] == '-') return std::nullopt;
  double value = 0;
  const auto [end, fault] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (fault != std::errc{} || end != text.data() + text.size() || std::isnan(value))
    return std::nullopt;
  return minus ? -value : value;
}

Timeout parse_timeout(std::string_view text) {
  FloatText parsed = parse_float_text(text);
  const bool minus = parsed.value.minus;
  if (parsed.kind == FloatText::Kind::invalid) return {TimeoutFault::not_a_float};
  if (parsed.kind == FloatText::Kind::infinite)
    return {minus ? TimeoutFault::negative : TimeoutFault::out_of_range};
  if (parsed.value.digits.empty()) return {};
  parsed.value.exponent += 3;  // seconds to milliseconds
  const auto ms = whole_part(parsed.value, !minus);
  if (minus) return {!ms || *ms > 0 ? TimeoutFault::negative : TimeoutFault::none};
  if (!ms) return {TimeoutFault::out_of_range};
  return {TimeoutFault::none, *ms};
}

}  // namespace coterie::state
