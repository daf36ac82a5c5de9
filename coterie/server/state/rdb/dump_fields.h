// Vector sets and Bloom filters in DUMP payloads and RDB files (docs/formats/search.md). Those that Coterie writes
// have module types of its own, because it has neither Redis' graph nor its hash functions.
#pragma once

#include <cstdint>
#include <string_view>

#include "coterie/server/state/rdb/rdb.h"
#include "coterie/server/state/values/value.h"

namespace coterie::state::rdb {

// What stands before each part of a module's value.
inline constexpr uint64_t module_end_mark = 0, module_number_mark = 2, module_string_mark = 5;

bool is_module_of_fields(uint64_t module_id);
uint64_t module_id_of(ValueType type);  // REQUIRES: one of the two
// What follows the id. Faults are latched in the reader. REQUIRES: is_module_of_fields(module_id)
Value read_module_of_fields(Reader& in, uint64_t module_id);

}  // namespace coterie::state::rdb
