// The folding of accents, which is format.
#pragma once

#include <string>
#include <string_view>

namespace coterie::state::search {

// For a word in lower case. Latin and Greek letters lose their marks, ligatures become two letters, ё becomes е,
// and the wide letters and digits of East Asian text become those of ASCII.
std::string without_accents(std::string_view word);
// For the result of that. It is the same whether the other letters were composed or not: й becomes и, other
// marks stand apart and in order, and Korean syllables are whole.
std::string in_one_form(std::string_view word);

}  // namespace coterie::state::search
