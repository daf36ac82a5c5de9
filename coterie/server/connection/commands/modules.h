// In Redis some commands come from modules, and clients may look for those before they use them.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace coterie::server {

inline constexpr int64_t module_version = 80'000;  // 8.0.0
inline constexpr std::array<std::string_view, 4> module_names{"ReJSON", "search", "bf",
                                                              "vectorset"};

}  // namespace coterie::server
