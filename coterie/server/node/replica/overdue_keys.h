// Only an entry makes a key expire, or two nodes could disagree about it. While that entry is held up by
// a slow link, an election or a full log, the key is *overdue*: no read may return it, and none may say
// that it is gone.
#pragma once

#include <cstdint>

#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/state.h"

namespace coterie::node {

// Whether the read may use a key or a field that the state still has, and whose deadline is at most
// `time_ms`. Reads that only list or count keys use none, so that a full disk can be cleaned up.
bool meets_overdue_key(const state::State& state, const state::CommandView& read, int64_t time_ms);

}  // namespace coterie::node
