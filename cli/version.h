// Which program this is: its version, and how it was built.
#pragma once

#include <string>
#include <string_view>

namespace coterie::cli {

// The output of --version: the version of the program and those of all it reads and writes, for
// whoever mixes versions.
std::string version_text();

inline constexpr std::string_view quick_build = "quick";  // optimizes only the code of common loads

// Of this program: "quick", "full", "profile-guided" or "debug".
std::string_view build_name();
// Says that a server runs this build, and for the quick one how to get a faster server.
std::string build_sentence(std::string_view build);

}  // namespace coterie::cli
