// See parameter.h.
#include "coterie/course/lab_runner/parameter.h"

#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/text/written_number.h"
#include "coterie/base/text/written_text.h"

namespace coterie::lab {

namespace {

struct Unit {
  std::string_view name;
  int64_t ns;
};
// From the largest; "m" is minutes, as in "2m".
constexpr Unit units[] = {{"d", 86'400'000'000'000},
                          {"h", 3'600'000'000'000},
                          {"m", 60'000'000'000},
                          {"s", 1'000'000'000},
                          {"ms", 1'000'000},
                          {"us", 1'000},
                          {"ns", 1}};
constexpr int64_t second_ns = 1'000'000'000;

// A number with the parameter's unit, or without; a share may be given in percent. Digits and a
// point alone are kept as they were typed.
Result<double> number_in(const Parameter& parameter, std::string_view given, std::string& text) {
  std::string_view digits = without_blanks(given);
  double divisor = 1;
  if (!parameter.unit.empty() && digits.ends_with(parameter.unit)) {
    digits.remove_suffix(parameter.unit.size());
  } else if (digits.ends_with('%') && parameter.kind == Parameter::Kind::real &&
             parameter.high <= 1) {
    digits.remove_suffix(1);
    divisor = 100;
  }
  const bool is_whole = parameter.kind == Parameter::Kind::whole;
  double number = 0;
  std::string usual_text;
  if (is_whole) {
    COTERIE_TRY(whole, read_whole_number(digits));
    number = static_cast<double>(whole);
    usual_text = std::to_string(whole);
  } else {
    COTERIE_TRY(real, read_number(digits));
    number = real / divisor;
    usual_text = fmt::format("{}", number);
  }
  const std::string_view usual = is_whole ? "0123456789" : "0123456789.";
  const bool plain = digits == given && given.find_first_not_of(usual) == std::string::npos;
  text = plain ? std::string(given) : std::move(usual_text);
  return number;
}

Error out_of_range(const Parameter& parameter, std::string_view given) {
  return {Fault::invalid, fmt::format("{} is {}, not '{}' ({})", parameter.name, parameter.range(),
                                      given, parameter.meaning)};
}

// What is no value at all, with the reason.
std::unexpected<Error> unread(const Parameter& parameter, const Error& why) {
  return fail(Fault::invalid, fmt::format("{}; {} is {} ({})", why.message, parameter.name,
                                          parameter.range(), parameter.meaning));
}

}  // namespace

std::string duration_text(Duration duration) {
  if (duration.ns == 0) return "0s";
  for (const Unit& unit : units) {
    if (duration.ns < unit.ns) continue;
    // Parts of a minute, an hour or a day are no round numbers.
    if (unit.ns > second_ns && duration.ns % unit.ns != 0) continue;
    std::string digits = fmt::format("{:09}", (duration.ns % unit.ns) * (second_ns / unit.ns));
    digits.erase(digits.find_last_not_of('0') + 1);
    if (unit.ns > second_ns) digits.clear();
    return fmt::format("{}{}{}{}", duration.ns / unit.ns, digits.empty() ? "" : ".", digits,
                       unit.name);
  }
  return fmt::format("{}ns", duration.ns);
}

Parameter whole(std::string name, std::string meaning, int64_t standard, int64_t low, int64_t high,
                std::string unit) {
  Parameter parameter = real(std::move(name), std::move(meaning), std::to_string(standard),
                             static_cast<double>(low), static_cast<double>(high), std::move(unit));
  parameter.kind = Parameter::Kind::whole;
  return parameter;
}

Parameter real(std::string name, std::string meaning, std::string standard, double low, double high,
               std::string unit) {
  return {
      std::move(name), std::move(meaning), std::move(standard), Parameter::Kind::real, low, high,
      std::move(unit)};
}

Parameter duration(std::string name, std::string meaning, std::string standard,
                   std::string_view low, std::string_view high) {
  const Result<Duration> least = read_duration(low), most = read_duration(high);
  COTERIE_ASSERT(least && most);
  return {std::move(name),           std::move(meaning), std::move(standard),
          Parameter::Kind::duration, least->seconds(),   most->seconds()};
}

Parameter choice(std::string name, std::string meaning, std::vector<std::string> choices) {
  COTERIE_ASSERT(!choices.empty());
  Parameter parameter{std::move(name), std::move(meaning), choices.front()};
  parameter.kind = Parameter::Kind::choice;
  parameter.choices = std::move(choices);
  return parameter;
}

std::string Parameter::range() const {
  switch (kind) {
    case Kind::whole:
      return fmt::format("a whole number from {:.0f} to {:.0f}", low, high);
    case Kind::real:
      return fmt::format("a number from {} to {}", low, high);
    case Kind::duration:
      return fmt::format("a time from {} to {}", duration_text({std::llround(low * 1e9)}),
                         duration_text({std::llround(high * 1e9)}));
    case Kind::choice:
      break;
  }
  std::string text;
  for (size_t i = 0; i < choices.size(); ++i)
    text += (i == 0 ? "" : i + 1 == choices.size() ? " or " : ", ") + choices[i];
  return text;
}

Settings::Settings(std::vector<Parameter> parameters) : parameters_(std::move(parameters)) {
  for (const Parameter& parameter : parameters_) {
    const Result<void> fits = set(parameter.name, parameter.standard);
    COTERIE_ASSERT(fits);
  }
}

Result<void> Settings::set(std::string_view name, std::string_view text) {
  const std::string wanted = in_lower_case(without_blanks(name));
  const auto parameter =
      std::find_if(parameters_.begin(), parameters_.end(),
                   [&](const Parameter& one) { return in_lower_case(one.name) == wanted; });
  if (parameter == parameters_.end()) {
    std::string names;
    for (const Parameter& one : parameters_) names += (names.empty() ? "" : ", ") + one.name;
    return fail(Fault::invalid,
                fmt::format("there is no parameter '{}'; there are: {}", name, names));
  }
  const auto refused = [&] { return std::unexpected(out_of_range(*parameter, text)); };
  Value value{std::string(text), 0, 0};
  switch (parameter->kind) {
    case Parameter::Kind::whole:
    case Parameter::Kind::real: {
      const auto number = number_in(*parameter, text, value.text);
      if (!number) return unread(*parameter, number.error());
      value.number = *number;
      value.whole = std::llround(std::min(*number, parameter->high + 1));
      break;
    }
    case Parameter::Kind::duration: {
      const Result<Duration> duration = read_duration(text);
      if (!duration) return unread(*parameter, duration.error());
      value.whole = duration->ns;
      value.number = duration->seconds();
      if (text.find_first_not_of("0123456789.abcdefghijklmnopqrstuvwxyz") != std::string_view::npos)
        value.text = duration_text(*duration);
      break;
    }
    case Parameter::Kind::choice:
      value.text = in_lower_case(without_blanks(text));
      if (std::count(parameter->choices.begin(), parameter->choices.end(), value.text) == 0)
        return refused();
  }
  // Written so that "nan" is refused too.
  if (parameter->kind != Parameter::Kind::choice &&
      !(value.number >= parameter->low && value.number <= parameter->high))
    return refused();
  values_[parameter->name] = std::move(value);
  return {};
}

Result<void> Settings::set(std::string_view assignment) {
  const size_t equals = assignment.find('=');
  if (equals == std::string_view::npos)
    return fail(Fault::invalid, fmt::format("'{}' is not of the form name=value", assignment));
  return set(assignment.substr(0, equals), assignment.substr(equals + 1));
}

const Settings::Value& Settings::value(std::string_view name, Parameter::Kind kind) const {
  const auto found = values_.find(name);
  COTERIE_ASSERT(found != values_.end());
  const bool kind_is_right =
      std::any_of(parameters_.begin(), parameters_.end(),
                  [&](const Parameter& one) { return one.name == name && one.kind == kind; });
  COTERIE_ASSERT(kind_is_right);
  return found->second;
}

double Settings::real(std::string_view name) const {
  return value(name, Parameter::Kind::real).number;
}
Duration Settings::duration(std::string_view name) const {
  return {value(name, Parameter::Kind::duration).whole};
}
const std::string& Settings::choice(std::string_view name) const {
  return value(name, Parameter::Kind::choice).text;
}

const std::string& Settings::text(std::string_view name) const {
  const auto found = values_.find(name);
  COTERIE_ASSERT(found != values_.end());
  return found->second.text;
}

std::string Settings::flags() const {
  std::string flags;
  for (const Parameter& parameter : parameters_) {
    if (text(parameter.name) != parameter.standard)
      flags += fmt::format(" --set {}={}", parameter.name, text(parameter.name));
  }
  return flags;
}

}  // namespace coterie::lab
