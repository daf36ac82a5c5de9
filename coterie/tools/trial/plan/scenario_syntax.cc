// See scenario_syntax.h.
#include "coterie/tools/trial/plan/scenario_syntax.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/text/written_number.h"
#include "coterie/base/text/written_text.h"

namespace coterie::trial {

std::vector<std::string_view> words_of(std::string_view line) {
  std::vector<std::string_view> words;
  while (!line.empty()) {
    line = without_blanks(line);
    const size_t end =
        std::min({line.find(' '), line.find('\t'), line.find("\xc2\xa0"), line.size()});
    if (end > 0) words.push_back(line.substr(0, end));
    line.remove_prefix(end);
  }
  return words;
}

namespace {
constexpr int64_t ns_per_ms = 1'000'000;
constexpr Duration longest = seconds(3'600);
}  // namespace

std::string write_ms(Duration duration) {
  COTERIE_ASSERT(duration.ns >= 0);
  std::string text = fmt::format("{}", duration.ns / ns_per_ms);
  if (duration.ns % ns_per_ms != 0) {
    text += fmt::format(".{:06}", duration.ns % ns_per_ms);
    while (text.ends_with('0')) text.pop_back();
  }
  return text + "ms";
}

bool parse_ms(std::string_view text, Duration& duration) {
  const auto read = read_duration(text);
  if (!read || *read > longest) return false;
  duration = *read;
  return true;
}

}  // namespace coterie::trial
