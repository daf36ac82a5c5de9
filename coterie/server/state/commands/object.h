// What Redis would make of a value, where its replies depend on that.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/server/state/execution/execution.h"
#include "coterie/server/state/values/value.h"

namespace coterie::state {

// Whether it would be a listpack or an intset by default. REQUIRES: a hash, a set or a sorted set
bool is_packed_in_redis(const Value& value, int64_t now_ms);

// The members of what Redis would keep as an intset, by rising value. Empty for any other set, and at
// feature levels that answer all sets in the order of their hashes.
std::vector<int64_t> intset_members(const SetValue& set, uint16_t feature_level);
// Answers with those members. False: there are none, and nothing is answered.
bool reply_as_intset(Execution& x, const SetValue& set);

}  // namespace coterie::state
