// Keeps passwords out of the process list, which every user of the machine can read.
#pragma once

#include <string>
#include <vector>

#include "cli/common/flags.h"

namespace coterie::cli {

// With a star in place of each secret: the value of a flag such as --requirepass, a password among the
// rules of --user, and one in a URL or in PostgreSQL's key=value form. No word gets longer.
std::vector<std::string> without_secrets(Arguments arguments);

// For main(): the words behind the program's name, as they were meant. Overwrites their secrets in `words`.
std::vector<std::string> take_arguments(int count, char** words);

// For starting one of our programs, whose take_arguments() puts the secrets back. Hides them in
// `arguments`, and returns them as NAME=VALUE for its environment. Further words may be put in front.
std::vector<std::string> move_secrets_to_environment(std::vector<std::string>& arguments);

}  // namespace coterie::cli
