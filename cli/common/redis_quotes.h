// Writes words so that resp::split_words, redis-cli and Redis' readers of files get the same bytes back.
#pragma once

#include <string>
#include <string_view>

namespace coterie::cli {

std::string in_redis_quotes(std::string_view word);
// Without quotes if it needs none.
std::string as_redis_word(std::string_view word);

}  // namespace coterie::cli
