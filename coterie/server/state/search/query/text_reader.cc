// See text_reader.h.
#include "coterie/server/state/search/query/text_reader.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/search/limits.h"
#include "coterie/server/state/search/words.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state::search {

bool TextReader::at_end() {
  while (!rest.empty() && is_blank(rest[0])) rest.remove_prefix(1);
  return rest.empty();
}

bool TextReader::sees(std::string_view token) { return !at_end() && rest.starts_with(token); }

bool TextReader::take(std::string_view token) {
  return sees(token) && (rest.remove_prefix(token.size()), true);
}

bool TextReader::take_keyword(std::string_view keyword) {
  if (at_end() || !same_word(rest.substr(0, keyword.size()), keyword) ||
      (rest.size() > keyword.size() && !is_separator(rest[keyword.size()])))
    return false;
  rest.remove_prefix(keyword.size());
  return true;
}

void TextReader::expect(std::string_view token) {
  if (!take(token)) refuse("expected " + shown(token));
}

std::string_view TextReader::take_quoted() {
  for (size_t end = 1; end < rest.size(); end += rest[end] == '\\' ? 2u : 1u) {
    if (rest[end] == rest[0]) return std::exchange(rest, rest.substr(end + 1)).substr(1, end - 1);
  }
  refuse("the quote is not closed");
  return {};
}

std::string_view TextReader::take_up_to(std::string_view ends) {
  size_t size = 0;
  for (at_end(); size < rest.size() && !is_blank(rest[size]) && ends.find(rest[size]) == ends.npos;)
    ++size;
  return std::exchange(rest, rest.substr(size)).substr(0, size);
}

bool TextReader::enter() {
  if (depth_ < limits::nesting) return ++depth_, true;
  refuse(fmt::format("it is nested more than {} levels deep", limits::nesting));
  return false;
}

void TextReader::refuse(std::string_view reason, std::string_view kind) {
  if (error_.empty())
    error_ = fmt::format("{} at offset {} near {}: {}", kind, size_ - rest.size(),
                         rest.empty() ? "the end" : shown(rest.substr(0, 20)), reason);
  rest = {};
}

Result<void> TextReader::outcome() const {
  if (error_.empty()) return {};
  return refusal(error_);
}

std::string unescaped(std::string_view text) {
  std::string plain;
  for (size_t i = 0; i < text.size(); ++i)
    plain += text[text[i] == '\\' && i + 1 < text.size() ? ++i : i];
  return plain;
}

}  // namespace coterie::state::search
