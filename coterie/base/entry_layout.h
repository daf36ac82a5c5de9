// Where the fields of an entry's header are (entry.h), for code that reads a field without decoding
// and checking the whole entry.
#pragma once

#include <cstddef>

namespace coterie::entry_layout {

inline constexpr size_t size_at = 0, crc_at = 4, group_at = 8, kind_at = 12, feature_level_at = 14,
                        term_at = 16, index_at = 24, stamp_at = 32;
inline constexpr size_t checked_from = group_at;  // the CRC covers the rest of the entry

}  // namespace coterie::entry_layout
