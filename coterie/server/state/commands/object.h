// What Redis would make of a value, where its replies depend on that.
#pragma once

#include <cstdint>

#include "coterie/server/state/values/value.h"

namespace coterie::state {

// Whether it would be a listpack or an intset by default. REQUIRES: a hash, a set or a sorted set
bool is_packed_in_redis(const Value& value, int64_t now_ms);

}  // namespace coterie::state
