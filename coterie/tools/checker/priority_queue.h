// The checker of sorted sets that are used as queues: nothing comes out that was not put in, nothing
// comes out twice, and no item is passed over for one of a higher score, or for none. Each follows
// from linearizability, as with queue_accounting.h. A pop of unknown outcome may have taken one
// item, which nobody will see.
#pragma once

#include <optional>
#include <span>

#include "coterie/tools/checker/check_result.h"
#include "coterie/tools/checker/history.h"

namespace coterie::checker {

// REQUIRES: all `operations` are zadd, zpopmin or zrange on one key, none has failed, and no item
// is added by two of them.
std::optional<Violation> check_priority_queue(const History& history,
                                              std::span<const uint32_t> operations);

}  // namespace coterie::checker
