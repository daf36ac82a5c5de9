// Vector sets and Bloom filters in DUMP payloads and RDB files (docs/formats/search.md). Those that DUMP writes
// have module types of their own, because Coterie has neither Redis' graph nor its hash functions.
#pragma once

#include <cstdint>
#include <string_view>

#include "coterie/server/state/rdb/rdb.h"
#include "coterie/server/state/values/value.h"

namespace coterie::state::rdb {

// What stands before each part of a module's value.
inline constexpr uint64_t module_end_mark = 0, module_number_mark = 2, module_string_mark = 5;

// Nine letters of six bits each, and the version 0.
constexpr uint64_t module_id_named(std::string_view name) {
  constexpr std::string_view letters =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  uint64_t id = 0;
  for (const char letter : name) id = id << 6 | letters.find(letter);
  return id << 10;
}
inline constexpr uint64_t vector_sets_of_redis = module_id_named("vectorset");
inline constexpr uint64_t vectors_have_attributes = 2;  // their other flag is for REDUCE

bool is_module_of_fields(uint64_t module_id);
uint64_t module_id_of(ValueType type);  // REQUIRES: one of the two
// What follows the id. Faults are latched in the reader. REQUIRES: is_module_of_fields(module_id)
Value read_module_of_fields(Reader& in, uint64_t module_id);

}  // namespace coterie::state::rdb
