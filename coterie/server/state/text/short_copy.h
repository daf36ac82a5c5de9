// Copying of words that are mostly so short that a call of memcpy would cost more than the copy.
#pragma once

#include <cstring>
#include <string_view>

namespace coterie::state {

// Returns the end of the copy.
inline char* copy_word(char* to, std::string_view word) {
  const char* const from = word.data();
  const size_t size = word.size();
  if (size > 16) {
    std::memcpy(to, from, size);
  } else if (size >= 8) {
    std::memcpy(to, from, 8);
    std::memcpy(to + size - 8, from + size - 8, 8);
  } else if (size >= 4) {
    std::memcpy(to, from, 4);
    std::memcpy(to + size - 4, from + size - 4, 4);
  } else if (size > 0) {
    to[0] = from[0];
    to[size / 2] = from[size / 2];
    to[size - 1] = from[size - 1];
  }
  return to + size;
}

}  // namespace coterie::state
