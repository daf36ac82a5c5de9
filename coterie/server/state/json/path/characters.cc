// See characters.h.
#include "coterie/server/state/json/path/characters.h"

#include <algorithm>
#include <charconv>
#include <map>

#include "coterie/base/text/utf8.h"
#include "coterie/server/state/json/path/unicode_tables.h"

namespace coterie::state::json {

namespace {

constexpr uint32_t last_character = 0x10ffff;

// Takes a number and the separator after it.
int32_t take_table_number(std::string_view& table) {
  int32_t number = 0;
  const char* const end = std::from_chars(table.data(), table.data() + table.size(), number).ptr;
  table.remove_prefix(static_cast<size_t>(end - table.data()) + 1);
  return number;
}

struct Folding {
  uint32_t from = 0, to = 0;
};

// In the order of `from`.
const std::vector<Folding>& foldings() {
  static const std::vector<Folding> all = [] {
    std::vector<Folding> made;
    for (std::string_view rest = folding_runs; !rest.empty();) {
      const int32_t first = take_table_number(rest), count = take_table_number(rest);
      const int32_t stride = take_table_number(rest), shift = take_table_number(rest);
      for (int32_t code = first; code < first + count * stride; code += stride)
        made.push_back({static_cast<uint32_t>(code), static_cast<uint32_t>(code + shift)});
    }
    return made;
  }();
  return all;
}

auto first_folding_from(uint32_t code) {
  return std::lower_bound(foldings().begin(), foldings().end(), code,
                          [](const Folding& one, uint32_t wanted) { return one.from < wanted; });
}

}  // namespace

CharacterSet merged(CharacterSet set) {
  std::sort(set.begin(), set.end(), [](const auto& a, const auto& b) { return a.first < b.first; });
  CharacterSet result;
  for (const CharacterRange& range : set) {
    if (result.empty() || range.first > result.back().last + 1) result.push_back(range);
    result.back().last = std::max(result.back().last, range.last);
  }
  return result;
}

CharacterSet complement(CharacterSet set) {
  CharacterSet result;
  uint32_t next = 0;
  for (const CharacterRange& range : merged(std::move(set))) {
    if (range.first > next) result.push_back({next, range.first - 1});
    next = range.last + 1;
  }
  if (next <= last_character) result.push_back({next, last_character});
  return result;
}

const CharacterSet* category(std::string_view name) {
  static const std::map<std::string_view, CharacterSet> all = [] {
    std::map<std::string_view, CharacterSet> made;
    uint32_t next = 0;
    for (std::string_view rest = category_runs; !rest.empty();) {
      const std::string_view letters = rest.substr(0, 2);
      rest.remove_prefix(letters.size());
      const CharacterRange run{next, next + static_cast<uint32_t>(take_table_number(rest)) - 1};
      next = run.last + 1;
      if (letters == "Cs") continue;  // halves of surrogate pairs are no characters
      made[letters].push_back(run);
      made[letters.substr(0, 1)].push_back(run);
    }
    for (auto& entry : made) entry.second = merged(std::move(entry.second));
    return made;
  }();
  const auto found = all.find(name);
  return found == all.end() ? nullptr : &found->second;
}

void add_folded(CharacterSet& set) {
  set = merged(std::move(set));
  for (size_t i = 0, given = set.size(); i < given; ++i) {
    for (auto one = first_folding_from(set[i].first);
         one != foldings().end() && one->from <= set[i].last; ++one)
      set.push_back({one->to, one->to});
  }
}

std::string folded(std::string_view text) {
  std::string result;
  result.reserve(text.size());
  while (!text.empty()) {
    const Character character = first_character(text);
    const auto one = first_folding_from(character.code);
    const bool folds = one != foldings().end() && one->from == character.code;
    append_utf8(result, folds ? one->to : character.code);
    text.remove_prefix(std::max<size_t>(character.bytes, 1));
  }
  return result;
}

std::string in_capitals(std::string_view text) {
  static const std::map<uint32_t, uint32_t> capitals = [] {
    std::map<uint32_t, uint32_t> all;
    for (const Folding& one : foldings()) {
      const auto has_it = [&](const CharacterRange& range) {
        return range.first <= one.from && one.from <= range.last;
      };
      if (std::ranges::any_of(*category("Lu"), has_it)) all.emplace(one.to, one.from);
    }
    return all;
  }();
  const std::string lower = folded(text);
  std::string result;
  for (text = lower; !text.empty();) {
    const Character character = first_character(text);
    const auto capital = capitals.find(character.code);
    append_utf8(result, capital != capitals.end() ? capital->second : character.code);
    text.remove_prefix(std::max<size_t>(character.bytes, 1));
  }
  return result;
}

}  // namespace coterie::state::json
