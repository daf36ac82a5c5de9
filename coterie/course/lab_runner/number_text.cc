// See number_text.h.
#include "coterie/course/lab_runner/number_text.h"

#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "coterie/base/text/written_number.h"

namespace coterie::lab {

namespace {

constexpr int digits_usual = 6;
constexpr int digits_spoken = 3;
constexpr int decimals_max = 12;

// The power of ten of the first digit: 0 for 1 to 9.99, -2 for 0.012. From the printed number, not
// from a logarithm, which may be a little off.
int magnitude(double value) {
  const std::string text = fmt::format("{:.8e}", std::fabs(value));
  return std::stoi(text.substr(text.find('e') + 1));
}

std::string grouped(std::string digits) {
  const size_t sign = digits.starts_with("-") ? 1 : 0;
  const size_t point = std::min(digits.find('.'), digits.size());
  for (size_t i = point; i > sign + 3; i -= 3) digits.insert(i - 3, ",");
  return digits;
}

// No zeros behind the point, and of whole numbers all digits.
std::string number_of_digits(double value, int digits) {
  if (!std::isfinite(value)) return std::isnan(value) ? "none" : value > 0 ? "endless" : "-endless";
  if (value == 0) return "0";
  const int first = magnitude(value);
  if (first < -5 || first >= 15) return fmt::format("{:.3g}", value);
  int decimals = std::clamp(digits - 1 - first, 0, decimals_max);
  // 99.99999 % is not 100 %: where all is near, what is left to it counts.
  const double nearest = std::nearbyint(value), apart = std::fabs(value - nearest);
  if ((nearest == 1 || nearest == 100) && apart > 1e-10)
    decimals = std::clamp(-magnitude(apart), decimals, decimals_max);
  std::string text = fmt::format("{:.{}f}", value, decimals);
  if (text.find('.') != std::string::npos) {
    text.erase(text.find_last_not_of('0') + 1);
    if (text.back() == '.') text.pop_back();
  }
  return grouped(std::move(text));
}

// It has at most a digit more than what is said.
bool is_short(double value) {
  const std::string text = number_of_digits(value, digits_usual);
  return std::count_if(text.begin(), text.end(),
                       [](char sign) { return sign >= '0' && sign <= '9'; }) <= digits_spoken + 1;
}

std::string with_unit(std::string number, std::string_view unit) {
  return unit.empty() ? number : fmt::format("{} {}", number, unit);
}

}  // namespace

std::string number_text(double value, double standard_error) {
  if (!std::isfinite(value) || !std::isfinite(standard_error) || standard_error <= 0) {
    return number_of_digits(value, digits_usual);
  }
  // The error's first two digits are worth telling.
  const int decimals = std::clamp(1 - magnitude(standard_error), 0, decimals_max);
  return grouped(fmt::format("{:.{}f}", value, decimals));
}

std::string amount_text(double value, std::string_view unit, double standard_error) {
  return with_unit(number_text(value, standard_error), unit);
}

std::string spoken(double value, std::string_view unit) {
  return with_unit(number_of_digits(value, is_short(value) ? digits_usual : digits_spoken), unit);
}

std::pair<std::string, std::string> spoken(const Row& row) {
  const bool whole = is_short(row.measured) && is_short(row.predicted.value_or(0));
  const auto say = [&](double value) {
    return with_unit(number_of_digits(value, whole ? digits_usual : digits_spoken), row.unit);
  };
  return {say(row.measured), row.predicted ? say(*row.predicted) : ""};
}

std::string spoken(Duration duration) {
  std::string text = duration_text(duration);
  const size_t unit = text.find_last_of("0123456789") + 1;
  if (text.substr(unit) == "us") text.replace(unit, 1, "µ");
  if (text.substr(unit) == "m") text += "in";
  return text.insert(unit, " ");
}

std::string spoken(const Parameter& parameter, const std::string& typed) {
  if (parameter.kind == Parameter::Kind::duration) {
    const auto duration = read_duration(typed);
    return duration ? spoken(*duration) : typed;
  }
  const bool whole = parameter.kind == Parameter::Kind::whole;
  return with_unit(whole ? grouped(typed) : typed, parameter.unit);
}

std::string measured_text(const Row& row) {
  return amount_text(row.measured, row.unit, row.standard_error);
}

std::string predicted_text(const Row& row) {
  if (!row.predicted) return "";
  return amount_text(*row.predicted, row.unit, row.standard_error);
}

std::vector<std::string_view> split_at(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    parts.push_back(text.substr(0, text.find(separator)));
    text.remove_prefix(std::min(parts.back().size() + 1, text.size()));
  }
  return parts;
}

std::string wrapped(std::string_view text, size_t width, std::string_view indent) {
  std::string out(indent);
  size_t column = indent.size();
  for (const std::string_view word : split_at(text, ' ')) {
    if (column > indent.size() && column + word.size() + 1 > width) {
      out += fmt::format("\n{}", indent);
      column = indent.size();
    }
    if (column > indent.size()) out += ' ', column += 1;
    out += word;
    column += word.size();
  }
  return out + "\n";
}

std::string_view kind_word(Row::Kind kind) {
  switch (kind) {
    case Row::Kind::simulated:
      return "simulated";
    case Row::Kind::closed_form:
      return "closed_form";
    case Row::Kind::real:
      break;
  }
  return "real";
}

std::string_view claim_sign(Row::Claim claim) {
  switch (claim) {
    case Row::Claim::equal:
      return "=";
    case Row::Claim::near:
      return "~";
    case Row::Claim::at_most:
      return "<=";
    case Row::Claim::at_least:
      return ">=";
    case Row::Claim::none:
      break;
  }
  return "";
}

}  // namespace coterie::lab
