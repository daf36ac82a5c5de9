// Letters, cases and stems of words. All of it is format, because replies and the estimate of memory depend on it.
#pragma once

#include <string>
#include <string_view>

namespace coterie::state::search {

bool is_ascii(std::string_view text);
bool is_blank(char letter);
bool is_separator(char letter);  // ASCII other than letters, digits, `_` and the backslash
std::string_view without_blanks(std::string_view text);  // at both ends

// Takes letters up to the next separator off the front. A backslash makes the next one a letter.
std::string take_letters(std::string_view& text);
// By Unicode's case folding, or ASCII's if it is no UTF-8.
std::string lower_case(std::string_view text);
std::string upper_case(std::string_view text);  // likewise

// Porter's second algorithm for English, as of Snowball 2.2 (https://snowballstem.org/algorithms/english/).
std::string stem_of(std::string word);
// Whether so many insertions, deletions or replacements of characters turn one word into the other.
bool is_within_edits(std::string_view one, std::string_view other, size_t edits);

}  // namespace coterie::state::search
