// Quotes the words of commands that a shell runs, or that are printed for the user to copy.
#pragma once

#include <string>
#include <string_view>

namespace coterie::os {

// `word` as one word of a shell command, in quotes if it needs them.
std::string shell_word(std::string_view word);

}  // namespace coterie::os
