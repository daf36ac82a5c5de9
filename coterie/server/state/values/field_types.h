// Types of values that keep their content in named fields without deadlines. So snapshots, slot moves, feeds and
// views treat them as they treat hashes, and only their commands know what the fields mean (docs/formats/search.md).
#pragma once

#include <string_view>

#include "coterie/server/state/values/hash.h"

namespace coterie::state {

struct VectorSetValue : HashValue {
  static constexpr std::string_view type_name = "vectorset";
};

struct BloomFilterValue : HashValue {
  static constexpr std::string_view type_name = "MBbloom--";
};

}  // namespace coterie::state
