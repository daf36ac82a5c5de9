// A strict decoder of UTF-8 (RFC 3629): no overlong forms, no halves of surrogate pairs, nothing
// beyond U+10FFFF.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace coterie {

struct Character {
  uint32_t code = 0;
  size_t bytes = 0;     // 0: no valid character begins here
  bool is_cut = false;  // but more bytes could make one
};

// The character at the front. REQUIRES: `bytes` is not empty
Character first_character(std::string_view bytes);

bool is_utf8(std::string_view text);

// REQUIRES: `code` is a character, and no half of a surrogate pair
void append_utf8(std::string& text, uint32_t code);

}  // namespace coterie
