// See lab_predict.h.
#include "cli/course/lab_predict.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/written_number.h"
#include "coterie/base/text/written_text.h"
#include "coterie/course/lab_runner/number_text.h"

namespace coterie::cli {

namespace {

constexpr const char* passed = "-";

// The next line without blanks around it; empty: the reader passes, or has gone.
std::string next_line(std::istream& in) {
  std::string line;
  std::getline(in, line);
  line.erase(std::remove(line.begin(), line.end(), '\r'), line.end());
  return std::string(without_blanks(line));
}

// A choice by its number, or by its words.
std::string choose(const std::vector<std::string>& choices, std::istream& in, std::ostream& out) {
  for (size_t i = 0; i < choices.size(); ++i) out << fmt::format("  {}) {}\n", i + 1, choices[i]);
  while (true) {
    out << "> " << std::flush;
    std::string guess = in_lower_case(next_line(in));
    if (guess.empty()) return passed;
    for (const std::string& choice : choices) {
      if (guess == in_lower_case(choice)) return choice;
    }
    if (guess.ends_with(')') || guess.ends_with('.')) guess.pop_back();
    for (size_t i = 0; i < choices.size(); ++i) {
      if (guess == std::to_string(i + 1)) return choices[i];
    }
    out << fmt::format("A number from 1 to {}, please.\n", choices.size());
  }
}

// Takes one of `names` from the end of `text`, in any case.
bool take_unit(std::string_view& text, std::initializer_list<std::string_view> names) {
  for (const std::string_view name : names) {
    if (name.empty() || !in_lower_case(text).ends_with(in_lower_case(name))) continue;
    text = without_blanks(text.substr(0, text.size() - name.size()));
    return true;
  }
  return false;
}

// "~33 %", "1 000 keys", or "0,5 s" where milliseconds are asked for.
Result<double> amount_in(std::string_view typed, const std::string& unit) {
  std::string_view text = typed;
  for (const std::string_view about : {"~", "\xe2\x89\x88", "about ", "ca. "}) {
    if (in_lower_case(text).starts_with(about)) text = without_blanks(text.substr(about.size()));
  }
  if (const auto one = read_duration("1 " + unit)) {
    if (const auto time = read_duration(text))
      return static_cast<double>(time->ns) / static_cast<double>(one->ns);
  }
  const bool percent = unit == "%";
  const bool has_unit = percent ? take_unit(text, {"%", "percent"}) : take_unit(text, {unit});
  COTERIE_TRY(number, read_number(text));
  if (percent && !has_unit && number > 0 && number < 1) {
    return fail(Fault::invalid, fmt::format("'{}' may be {} % or {:.6g} %: add the % sign", typed,
                                            number, 100 * number));
  }
  return number;
}

std::string estimate(const std::string& unit, std::istream& in, std::ostream& out) {
  while (true) {
    out << unit << (unit.empty() ? "> " : " > ") << std::flush;
    const std::string guess = next_line(in);
    if (guess.empty()) return passed;
    const auto amount = amount_in(guess, unit);
    if (amount) return lab::amount_text(*amount, unit);
    out << amount.error().message << " (press Enter to skip)\n";
  }
}

}  // namespace

std::vector<std::string> ask(const lab::Lab& lab, std::istream& in, std::ostream& out) {
  std::vector<std::string> guesses;
  guesses.reserve(lab.questions.size());
  out << lab.question << "\n\nPredict the result (press Enter to skip a question):\n";
  for (const lab::Question& question : lab.questions) {
    out << "\n" << lab::wrapped(question.text);
    guesses.push_back(question.choices.empty() ? estimate(question.unit, in, out)
                                               : choose(question.choices, in, out));
  }
  out << "\n";
  return guesses;
}

}  // namespace coterie::cli
