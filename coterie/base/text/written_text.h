// Evens out the words and names that people type.
#pragma once

#include <string>
#include <string_view>

namespace coterie {

// Without blanks on either side: spaces, tabs, and the space that does not break (U+00A0).
std::string_view without_blanks(std::string_view text);
// For words and names: their letters of ASCII alone change.
std::string in_lower_case(std::string_view text);

}  // namespace coterie
