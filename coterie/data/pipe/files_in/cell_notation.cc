// See cell_notation.h.
#include "coterie/data/pipe/files_in/cell_notation.h"

#include <algorithm>
#include <array>

#include "coterie/base/text/written_text.h"

namespace coterie::pipe {

namespace {

constexpr size_t integer_digits_max = 18;  // all of them fit 64 bits
constexpr size_t number_cell_bytes_max = 100;

std::string_view take_cell_digits(std::string_view& text) {
  size_t count = 0;
  while (count < text.size() && text[count] >= '0' && text[count] <= '9') ++count;
  const std::string_view digits = text.substr(0, count);
  text.remove_prefix(count);
  return digits;
}

bool take_cell_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

// Takes the groups of three digits that follow the first group.
bool take_digit_groups(std::string_view& text, char decimal_mark, CellNumber& number) {
  const std::string_view separators[] = {
      decimal_mark == '.' ? "," : ".", " ", "'", "\u00a0", "\u202f", "\u2009", "\u2019"};
  for (const std::string_view separator : separators) {
    while (take_cell_prefix(text, separator)) {
      const std::string_view group = take_cell_digits(text);
      if (group.size() != 3) return false;
      number.json += group;
      number.group_separator = separator;
    }
    if (!number.group_separator.empty()) break;
  }
  return true;
}

}  // namespace

std::optional<CellNumber> number_in_cell(std::string_view text, char decimal_mark) {
  if (text.size() > number_cell_bytes_max) return {};
  CellNumber number;
  if (take_cell_prefix(text, "-") || take_cell_prefix(text, "\u2212")) number.json = "-";
  const size_t sign = number.json.size();
  const std::string_view whole = take_cell_digits(text);
  if (whole.size() > 1 && whole[0] == '0') return {};
  number.json += whole.empty() ? "0" : whole;
  if (!text.empty() && !whole.empty() && whole.size() <= 3 && whole != "0" &&
      !take_digit_groups(text, decimal_mark, number))
    return {};
  if (take_cell_prefix(text, {&decimal_mark, 1})) {
    const std::string_view fraction = take_cell_digits(text);
    if (fraction.empty()) return {};
    number.json.append(".").append(fraction);
    number.is_integer = false;
  } else if (whole.empty()) {
    return {};
  }
  if (const std::string_view exponent = text;
      take_cell_prefix(text, "e") || take_cell_prefix(text, "E")) {
    const bool has_sign = take_cell_prefix(text, "+") || take_cell_prefix(text, "-");
    const size_t digits = take_cell_digits(text).size();
    // 12E45 is more often a part number.
    if (digits == 0 || digits > 3 || (number.is_integer && !has_sign)) return {};
    number.json += exponent;
    number.is_integer = false;
  }
  if (!text.empty() || (number.is_integer && number.json.size() - sign > integer_digits_max))
    return {};
  return number;
}

bool is_code_cell(std::string_view text) {
  take_cell_prefix(text, "+");
  return !take_cell_digits(text).empty() && text.empty();
}

bool is_ipv4_address(std::string_view text) {
  for (int part = 0; part < 4; ++part) {
    if (part > 0 && !take_cell_prefix(text, ".")) return false;
    const std::string_view digits = take_cell_digits(text);
    if (digits.empty() || digits.size() > 3 || (digits.size() > 1 && digits[0] == '0'))
      return false;
    if (digits.size() == 3 && digits > "255") return false;
  }
  return text.empty();
}

std::optional<std::chrono::year_month_day> date_in_cell(std::string_view text, DateOrder order) {
  if (text.size() < 8 || text.size() > 10) return {};
  std::array<std::string_view, 3> parts = {take_cell_digits(text)};
  const std::string_view separator = text.substr(0, 1);
  if (separator != "-" && separator != "/" && separator != ".") return {};
  if (separator == "." && order == DateOrder::month_first) return {};  // nobody writes that
  for (size_t i = 1; i < parts.size() && take_cell_prefix(text, separator); ++i)
    parts[i] = take_cell_digits(text);
  if (order != DateOrder::unknown) std::swap(parts[0], parts[2]);
  if (order == DateOrder::month_first) std::swap(parts[1], parts[2]);
  if (!text.empty() || parts[0].size() != 4 || parts[1].size() > 2 || parts[2].size() > 2)
    return {};
  std::array<unsigned, 3> values = {};
  for (size_t i = 0; i < parts.size(); ++i) {
    for (const char digit : parts[i])
      values[i] = 10 * values[i] + static_cast<unsigned>(digit - '0');
  }
  const std::chrono::year_month_day date(std::chrono::year(static_cast<int>(values[0])),
                                         std::chrono::month(values[1]),
                                         std::chrono::day(values[2]));
  if (!date.ok() || values[0] == 0) return {};
  return date;
}

bool looks_like_data(std::string_view cell) {
  return number_in_cell(cell, '.') || number_in_cell(cell, ',') || is_code_cell(cell) ||
         date_in_cell(cell, DateOrder::unknown) || date_in_cell(cell, DateOrder::day_first) ||
         date_in_cell(cell, DateOrder::month_first);
}

bool looks_like_null(std::string_view cell) {
  constexpr std::string_view words[] = {"na",  "n/a", "#n/a", "nan", "null", "none",
                                        "nil", "\\n", "-",    "?",   "."};
  return std::ranges::count(words, in_lower_case(cell.substr(0, 5))) > 0;
}

}  // namespace coterie::pipe
