// See written_number.h.
#include "coterie/base/text/written_number.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <string>

#include <fmt/format.h>

#include "coterie/base/text/written_text.h"

namespace coterie {

namespace {

constexpr std::string_view fixed_space = "\xc2\xa0";
constexpr size_t number_bytes_max = 100;
constexpr int64_t duration_ns_max = int64_t{100} * 365 * 86'400 * 1'000'000'000;

constexpr double whole_double_max = 9'007'199'254'740'992;  // 2^53: beyond, some have no double

bool is_digit(char c) { return c >= '0' && c <= '9'; }

std::unexpected<Error> refuse(std::string_view text, std::string_view why) {
  return fail(Fault::invalid, fmt::format("'{}' {}", text.substr(0, number_bytes_max), why));
}

template <class Number>
bool read_all(std::string_view text, Number& number, int base) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  return !text.empty() && error == std::errc() && end == text.data() + text.size();
}

bool read_all(std::string_view text, double& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return !text.empty() && error == std::errc() && end == text.data() + text.size();
}

// What sets groups of digits apart, and is not a comma or a point, becomes '_'.
std::string with_one_separator(std::string_view text) {
  constexpr std::string_view separators[] = {
      fixed_space, "\xe2\x80\xaf", "\xe2\x80\x89", "\xe2\x80\x99", " ", "'", "_"};
  std::string plain;
  while (!text.empty()) {
    const auto* const found =
        std::find_if(std::begin(separators), std::end(separators),
                     [&](std::string_view one) { return text.starts_with(one); });
    const size_t size = found == std::end(separators) ? 1 : found->size();
    plain += found == std::end(separators) ? text[0] : '_';
    text.remove_prefix(size);
  }
  return plain;
}

struct Digits {
  std::string whole, part;  // before and behind the decimal point
};

// Whether every group but the first has three digits, and the first one to three, not from 0 on.
bool are_groups(std::string_view text, char separator) {
  if (text.starts_with('0')) return false;
  const size_t first = std::min(text.find(separator), text.size());
  if (first < 1 || first > 3) return false;
  for (text.remove_prefix(first); !text.empty(); text.remove_prefix(4)) {
    if (text.size() < 4 || text[0] != separator ||
        !std::all_of(text.begin() + 1, text.begin() + 4, is_digit))
      return false;
  }
  return true;
}

std::string without(std::string text, char separator) {
  text.erase(std::remove(text.begin(), text.end(), separator), text.end());
  return text;
}

// `given` is for messages. A single point is the decimal one.
Result<Digits> digits_of(std::string_view text, std::string_view given) {
  const auto no_number = [&] { return refuse(given, "is no number"); };
  if (text.size() > number_bytes_max) return no_number();
  const std::string plain = with_one_separator(text);
  if (plain.empty() || !std::all_of(plain.begin(), plain.end(), [](char c) {
        return is_digit(c) || c == '.' || c == ',' || c == '_';
      }))
    return no_number();
  // The last comma or point is the decimal one, unless there are several of it.
  size_t mark = plain.find_last_of(".,");
  if (mark != std::string::npos && std::count(plain.begin(), plain.end(), plain[mark]) > 1)
    mark = std::string::npos;
  Digits digits{plain.substr(0, mark), mark == std::string::npos ? "" : plain.substr(mark + 1)};
  const size_t separator = digits.whole.find_first_not_of("0123456789");
  if (mark != std::string::npos) {
    if (digits.part.empty() || !std::all_of(digits.part.begin(), digits.part.end(), is_digit))
      return no_number();
    if (plain[mark] == ',' && separator == std::string::npos && digits.part.size() == 3 &&
        digits.whole != "0" && are_groups(plain, ',')) {
      return refuse(given, fmt::format("may be {0}.{1} or {0}{1}: write it without the comma",
                                       digits.whole, digits.part));
    }
  }
  if (separator != std::string::npos) {
    const char between = digits.whole[separator];
    if (!are_groups(digits.whole, between)) return no_number();
    digits.whole = without(std::move(digits.whole), between);
  }
  return digits;
}

struct Unit {
  std::string_view names;  // with a space behind each
  int64_t ns;
};
constexpr Unit units[] = {
    {"ns nanosecond nanoseconds ", 1},
    {"us \xc2\xb5s \xce\xbcs usec microsecond microseconds ", 1'000},
    {"ms msec millisecond milliseconds ", 1'000'000},
    {"s sec secs second seconds ", 1'000'000'000},
    {"m min mins minute minutes ", 60'000'000'000},
    {"h hr hrs hour hours ", 3'600'000'000'000},
    {"d day days ", 86'400'000'000'000},
};

int64_t unit_ns(std::string_view name) {
  const std::string wanted = in_lower_case(name) + " ";
  for (const Unit& unit : units) {
    const size_t at = (" " + std::string(unit.names)).find(" " + wanted);
    if (name.find(' ') == std::string_view::npos && at != std::string::npos) return unit.ns;
  }
  return 0;
}

}  // namespace

Result<uint64_t> read_whole_number(std::string_view text) {
  const std::string_view plain = without_blanks(text);
  uint64_t number = 0;
  if (read_all(plain, number, 10)) return number;
  if (plain.starts_with('-') && read_number(plain)) return refuse(text, "is below 0");
  if ((plain.starts_with("0x") || plain.starts_with("0X")) && read_all(plain.substr(2), number, 16))
    return number;
  double power = 0;  // "1e3"
  if (plain.find_first_of("eE") != std::string_view::npos && read_all(plain, power)) {
    if (power != std::trunc(power)) return refuse(text, "is no whole number");
    if (power > whole_double_max) return refuse(text, "is too large");
    return static_cast<uint64_t>(power);
  }
  if (are_groups(plain, ',') && read_all(without(std::string(plain), ','), number, 10))
    return number;
  COTERIE_TRY(digits, digits_of(plain, text));
  if (digits.part.size() == 3 && digits.whole != "0") {
    return refuse(text, fmt::format("may be {0}.{1} or {0}{1}: write it without the point",
                                    digits.whole, digits.part));
  }
  const bool is_whole = digits.part.find_first_not_of('0') == std::string::npos;
  if (!is_whole) return refuse(text, "is no whole number");
  if (!read_all(digits.whole, number, 10)) return refuse(text, "is too large");
  return number;
}

Result<double> read_number(std::string_view text) {
  const std::string_view plain = without_blanks(text);
  double number = 0;
  if (read_all(plain, number) && std::isfinite(number)) return number;
  COTERIE_TRY(digits, digits_of(plain, text));
  if (!read_all(digits.whole + "." + digits.part, number) || !std::isfinite(number))
    return refuse(text, "is no number");
  return number;
}

Result<Duration> read_duration(std::string_view text) {
  const auto no_time = [&] {
    return refuse(text, "is no time: write 250us, 20ms, 1.5s, 2m or 24h");
  };
  const std::string_view plain = without_blanks(text);
  const size_t last_digit = plain.find_last_of("0123456789");
  if (last_digit == std::string_view::npos) return no_time();
  const int64_t ns = unit_ns(without_blanks(plain.substr(last_digit + 1)));
  if (ns == 0) return no_time();
  COTERIE_TRY(digits, digits_of(plain.substr(0, last_digit + 1), text));
  uint64_t whole = 0;
  if (!digits.whole.empty() && !read_all(digits.whole, whole, 10)) return no_time();
  if (whole > static_cast<uint64_t>(duration_ns_max / ns))
    return refuse(text, "is longer than 100 years");
  // Whole units by themselves: a double for all would be off by a nanosecond after 48 days.
  double part = 0;
  if (!digits.part.empty() && !read_all("0." + digits.part, part)) return no_time();
  const Duration duration{static_cast<int64_t>(whole) * ns +
                          std::llround(part * static_cast<double>(ns))};
  if (duration.ns > duration_ns_max) return refuse(text, "is longer than 100 years");
  return duration;
}

}  // namespace coterie
