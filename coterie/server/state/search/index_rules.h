// What the callers of a Keyspace tell it about its indexes.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace coterie::state::search {

// How indexes are built. It is format, because the estimate of memory follows it.
struct BuildRules {
  uint64_t bytes_a_step = 256u << 10;
  bool is_compact =
      false;  // Feature::compact_indexes: FT.ALTER keeps the documents, and a build can fail
  bool may_refill = true;  // with keys that have arrived
  bool may_widen = true;
};

// All that a command can have changed in a value. With neither member, that is anything.
struct Touched {
  std::span<const std::string_view> names = {};  // of a hash's fields, if every `step`th counts
  size_t step = 1;
  std::string_view path = {};  // into a JSON document
};

}  // namespace coterie::state::search
