// See dialogue.h.
#include "coterie/tools/trial/clients/dialogue.h"

#include <algorithm>
#include <deque>

#include "coterie/base/assert.h"
#include "coterie/server/resp/request_parser.h"

namespace coterie::trial {

namespace {

// Removes the text up to the separator, and the separator.
std::string_view take_until(std::string_view& rest, std::string_view separator) {
  const std::string_view taken = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(rest.size(), taken.size() + separator.size()));
  return taken;
}

DialogueStep read_dialogue_step(std::string_view line) {
  const size_t arrow = line.rfind("=> ");
  return {static_cast<size_t>(line.at(0) - 'A'), DialogueStep::Kind{line.at(1)},
          unquoted_words(line.substr(0, arrow).substr(2)),
          arrow == line.npos ? "" : line.substr(arrow + 3)};
}

bool matches_choice(std::string_view pattern, std::string_view text) {
  if (pattern.find('*') == pattern.npos) return text == pattern;
  const std::string_view first = take_until(pattern, "*");
  if (!text.starts_with(first)) return false;
  text.remove_prefix(first.size());
  while (pattern.find('*') != pattern.npos) {
    const std::string_view part = take_until(pattern, "*");
    const size_t at = text.find(part);
    if (at == text.npos) return false;
    text.remove_prefix(at + part.size());
  }
  return text.ends_with(pattern);
}

}  // namespace

std::vector<std::string> unquoted_words(std::string_view text) {
  std::vector<std::string_view> words;
  std::deque<std::string> unescaped;
  const bool is_split = resp::split_words(text, words, unescaped);
  COTERIE_ASSERT(is_split);
  return {words.begin(), words.end()};
}

std::vector<Dialogue> read_dialogues(std::string_view text) {
  std::vector<Dialogue> all;
  while (!text.empty()) {
    const std::string_view line = take_until(text, "\n");
    if (line.starts_with("# ")) {
      const auto has = [&](std::string_view flag) { return line.find(flag) != line.npos; };
      all.push_back({line.substr(2, line.find(" (") - 2), has(" (data)"), has(" (calm)"),
                     has(" (tour)") || has(" (alone)"), has(" (alone)"), has(" (singly)")});
    } else if (!line.empty()) {
      all.back().steps.push_back(read_dialogue_step(line));
    }
  }
  return all;
}

bool matches_pattern(std::string_view pattern, std::string_view text) {
  do {
    if (matches_choice(take_until(pattern, " | "), text)) return true;
  } while (!pattern.empty());
  return false;
}

std::span<const Dialogue> all_dialogues() {
  static const std::vector<Dialogue> all = [] {
    std::vector<Dialogue> read;
    for (const std::string_view text : {connection_dialogues, data_dialogues, document_dialogues,
                                        operator_dialogues, aggregation_dialogues, change_dialogues,
                                        json_dialogues, query_dialogues, vector_dialogues})
      read.append_range(read_dialogues(text));
    return read;
  }();
  return all;
}

}  // namespace coterie::trial
