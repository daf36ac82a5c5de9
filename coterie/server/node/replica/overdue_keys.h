// Only an entry makes a key expire, or two nodes could disagree about it. While that entry is held up by
// a slow link, an election or a full log, the key is *overdue*: no read may return it, and a linearizable one that
// names it may not say that it is gone.
#pragma once

#include <cstdint>

#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/state.h"

namespace coterie::node {

enum class OverdueUse : uint8_t { none, names, contents };

// What the read may show of keys and fields that the state still has, and whose deadline is at most `time_ms`.
OverdueUse use_of_overdue_keys(const state::State& state, const state::CommandView& read,
                               int64_t time_ms);

// A copy for stale reads, and for those that list or count keys. These must work while the log is full, so that a user
// can find something to delete.
state::State without_overdue_keys(const state::State& state, int64_t time_ms);

}  // namespace coterie::node
