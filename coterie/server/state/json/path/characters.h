// Sets of characters for patterns, with the categories and the case folding of Unicode 14.0. The
// tables are our own copy, so that nodes agree whatever libraries their systems have.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace coterie::state::json {

struct CharacterRange {
  uint32_t first = 0, last = 0;
  bool operator==(const CharacterRange&) const = default;
};
using CharacterSet = std::vector<CharacterRange>;  // in any order; ranges may overlap

// The same characters in ascending ranges that do not touch.
CharacterSet merged(CharacterSet set);
CharacterSet complement(CharacterSet set);

// The characters of a general category, such as "L" or "Lu". nullptr: I-Regexp has no such name.
const CharacterSet* category(std::string_view name);

// Adds the folded form of each character of the set.
void add_folded(CharacterSet& set);
// REQUIRES for both: `text` is UTF-8
std::string folded(std::string_view text);
std::string in_capitals(std::string_view text);  // each is the first that folds like its character

}  // namespace coterie::state::json
