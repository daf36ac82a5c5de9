// What to use instead of a flag of redis-server or redis-cli, or of another one that people guess.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace coterie::cli {

// Such as "use --data FOLDER" for "dir". `known` has the flags of the subcommand, or the settings of
// a file. All names are without their leading dashes. Empty: there is no such advice.
std::string_view counterpart_of(std::string_view name, std::span<const std::string> known);

}  // namespace coterie::cli
