// Bounds of commands whose work can be far larger than their arguments and the data they read. Like
// those in state.h they are format: a change needs a new feature level.
#pragma once

#include <cstdint>

namespace coterie::state {

struct WorkLimits {
  // LCS: the product of both lengths, where none counts as less than the second number.
  static constexpr uint64_t lcs_cells_max = uint64_t{1} << 27;
  static constexpr uint64_t lcs_length_least = 256;
  // SORT: patterns, elements and values of all lookups by BY and GET, and an allowance for each.
  static constexpr uint64_t sort_lookups_bytes_max = uint64_t{256} << 20;
  static constexpr uint64_t sort_lookup_bytes = 32;
  // RESTORE: the strings of a value (elements, fields, values), and their bytes when expanded.
  static constexpr uint64_t restored_strings_max = uint64_t{1} << 22;
  static constexpr uint64_t restored_bytes_max = uint64_t{256} << 20;
};

}  // namespace coterie::state
