// A cancel-request drops the reply of the request that it names, because usually the client is gone.
// After CLIENT UNBLOCK or in a drain the client still waits, and its node may need to find that reply
// in a snapshot. Such a cancellation says so in place of a database, which it does not need. Earlier
// levels ignore that field, so a node need not know at which level its request will be applied.
#pragma once

#include <cstdint>

namespace coterie::state {

inline constexpr uint8_t db_of_unblocking = 1;

}  // namespace coterie::state
