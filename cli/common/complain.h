// How a subcommand without --json ends after a failure.
#pragma once

#include <string_view>

#include <fmt/format.h>

namespace coterie::cli {

// Prints one line on standard error in the name of `who` ("coterie up"). Returns `exit_code`.
inline int complain(std::string_view who, std::string_view what, int exit_code) {
  fmt::print(stderr, "{}: {}\n", who, what);
  return exit_code;
}

}  // namespace coterie::cli
