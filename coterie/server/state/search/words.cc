// See words.h.
#include "coterie/server/state/search/words.h"

#include <algorithm>
#include <numeric>
#include <utility>
#include <vector>

#include "coterie/base/text/utf8.h"
#include "coterie/server/state/json/path/characters.h"

namespace coterie::state::search {

namespace {
bool is_ascii(char letter) { return static_cast<unsigned char>(letter) < 0x80; }

std::vector<std::string_view> characters_of(std::string_view text) {
  std::vector<std::string_view> all;
  all.reserve(text.size());
  while (!text.empty()) {
    all.push_back(text.substr(0, std::max<size_t>(first_character(text).bytes, 1)));
    text.remove_prefix(all.back().size());
  }
  return all;
}
}  // namespace

bool is_blank(char letter) { return letter == ' ' || (letter >= '\t' && letter <= '\r'); }

bool is_separator(char letter) {
  const bool is_letter = (letter | 0x20) >= 'a' && (letter | 0x20) <= 'z';
  return is_ascii(letter) && !is_letter && (letter < '0' || letter > '9') && letter != '_' &&
         letter != '\\';
}

std::string_view without_blanks(std::string_view text) {
  while (!text.empty() && is_blank(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_blank(text.back())) text.remove_suffix(1);
  return text;
}

std::string take_letters(std::string_view& text) {
  std::string letters;
  for (; !text.empty() && !is_separator(text[0]); text.remove_prefix(1)) {
    if (text[0] == '\\' && text.size() > 1) text.remove_prefix(1);
    letters += text[0];
  }
  return letters;
}

std::string take_word(std::string_view& text) {
  while (!text.empty() && is_separator(text[0])) text.remove_prefix(1);
  return lower_case(take_letters(text));
}

std::string lower_case(std::string_view text) {
  if (!std::ranges::all_of(text, is_ascii) && is_utf8(text)) return json::folded(text);
  std::string lower(text);
  for (char& letter : lower) {
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter | 0x20);
  }
  return lower;
}

// Wagner & Fischer 1974, one row at a time.
bool is_within_edits(std::string_view one, std::string_view other, size_t edits) {
  if (std::max(one.size(), other.size()) - std::min(one.size(), other.size()) > 4 * edits)
    return false;
  const std::vector<std::string_view> columns = characters_of(other);
  std::vector<size_t> row(columns.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  for (const std::string_view character : characters_of(one)) {
    size_t diagonal = row[0]++;
    for (size_t i = 1; i < row.size(); ++i) {
      const size_t replaced = diagonal + (character == columns[i - 1] ? 0 : 1);
      diagonal = std::exchange(row[i], std::min({replaced, row[i] + 1, row[i - 1] + 1}));
    }
    if (std::ranges::min(row) > edits) return false;
  }
  return row.back() <= edits;
}

}  // namespace coterie::state::search
