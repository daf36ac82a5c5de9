// See words.h.
#include "coterie/server/state/search/words.h"

#include <algorithm>
#include <array>
#include <numeric>
#include <span>
#include <utility>
#include <vector>

#include "coterie/base/text/utf8.h"
#include "coterie/server/state/json/path/characters.h"

namespace coterie::state::search {

namespace {
bool is_ascii_byte(char letter) { return static_cast<unsigned char>(letter) < 0x80; }

// A byte that is no UTF-8 gets a number above all characters.
uint32_t take_code(std::string_view& text) {
  constexpr uint32_t first_beyond_unicode = 0x110000;
  const auto byte = static_cast<uint8_t>(text[0]);
  const Character character = byte < 0x80 ? Character{byte, 1} : first_character(text);
  text.remove_prefix(std::max<size_t>(character.bytes, 1));
  return character.bytes > 0 ? character.code : first_beyond_unicode + byte;
}
}  // namespace

bool is_ascii(std::string_view text) { return std::ranges::all_of(text, is_ascii_byte); }

bool is_blank(char letter) { return letter == ' ' || (letter >= '\t' && letter <= '\r'); }

bool is_separator(char letter) {
  const bool is_letter = (letter | 0x20) >= 'a' && (letter | 0x20) <= 'z';
  return is_ascii_byte(letter) && !is_letter && (letter < '0' || letter > '9') && letter != '_' &&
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

std::string lower_case(std::string_view text) {
  if (!is_ascii(text) && is_utf8(text)) return json::folded(text);
  std::string lower(text);
  for (char& letter : lower) {
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter | 0x20);
  }
  return lower;
}

std::string upper_case(std::string_view text) {
  if (!is_ascii(text) && is_utf8(text)) return json::in_capitals(text);
  std::string upper(text);
  for (char& letter : upper) {
    if (letter >= 'a' && letter <= 'z') letter = static_cast<char>(letter & ~0x20);
  }
  return upper;
}

// Wagner & Fischer 1974, one row at a time.
bool is_within_edits(std::string_view one, std::string_view other, size_t edits) {
  if (std::max(one.size(), other.size()) - std::min(one.size(), other.size()) > 4 * edits)
    return false;
  std::array<uint32_t, 64> usual;  // a fuzzy query comes here for each word
  std::vector<uint32_t> large(2 * other.size() < usual.size() ? 0 : 2 * other.size() + 1);
  const std::span<uint32_t> room = large.empty() ? std::span<uint32_t>(usual) : std::span(large);
  size_t count = 0;
  while (!other.empty()) room[count++] = take_code(other);
  const std::span<uint32_t> columns = room.first(count), row = room.subspan(count, count + 1);
  std::iota(row.begin(), row.end(), 0u);
  while (!one.empty()) {
    const uint32_t character = take_code(one);
    uint32_t diagonal = row[0]++, least = row[0];
    for (size_t i = 1; i < row.size(); ++i) {
      const uint32_t replaced = diagonal + (character == columns[i - 1] ? 0 : 1);
      diagonal = std::exchange(row[i], std::min(replaced, std::min(row[i], row[i - 1]) + 1));
      least = std::min(least, row[i]);
    }
    if (least > edits) return false;
  }
  return row.back() <= edits;
}

}  // namespace coterie::state::search
