// From version 11 on, fmt::join is in <fmt/ranges.h>. This header stands in front of the library's
// own, so that the same includes work with all versions.
#pragma once
#pragma GCC system_header

#include_next <fmt/format.h>
#include <fmt/ranges.h>
