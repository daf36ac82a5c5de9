// See redis_quotes.h.
#include "cli/common/redis_quotes.h"

#include <fmt/format.h>

namespace coterie::cli {

std::string in_redis_quotes(std::string_view word) {
  std::string quoted = "\"";
  for (const char c : word) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') quoted += '\\';
    quoted += byte < ' ' || byte > '~' ? fmt::format("\\x{:02x}", byte) : std::string(1, c);
  }
  return quoted + '"';
}

std::string as_redis_word(std::string_view word) {
  std::string quoted = in_redis_quotes(word);
  const bool is_plain =
      !word.empty() && quoted.size() == word.size() + 2 && word.find_first_of(" '") == word.npos;
  return is_plain ? std::string(word) : quoted;
}

}  // namespace coterie::cli
