// The first line of a script, `#!lua flags=no-writes`, and of a library, `#!lua name=mylib`
// (https://redis.io/docs/interact/programmability/lua-api/#script_flags).
// Messages of errors are whole error replies.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/base/result.h"

namespace coterie::script {

enum Flag : uint8_t { flag_no_writes = 1, flag_allow_oom = 2 };
// In the order of their bits. Those that Flag does not name have no effect.
inline constexpr std::string_view flag_names[] = {"no-writes", "allow-oom", "allow-stale",
                                                  "no-cluster", "allow-cross-slot-keys"};
uint8_t flag_named(std::string_view name);  // 0: there is none

// None: the script has no such line, and promises nothing.
Result<std::optional<uint8_t>> script_flags(std::string_view source);
Result<std::string> library_name(std::string_view source);
// From the end of that line on, so that lines keep their numbers.
std::string_view without_shebang(std::string_view source);

bool is_valid_name(std::string_view name);  // of a library or a function
inline constexpr const char* invalid_name_text =
    "Library names can only contain letters, numbers, or underscores(_) and must be at least one "
    "character long";

}  // namespace coterie::script
