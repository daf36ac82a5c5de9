// Only an entry makes a key expire, or two nodes could disagree about it. While that entry is held up by
// a slow link, an election or a full log, the key is *overdue*: no read may return it, and a linearizable one may
// not say that it is gone.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/state.h"

namespace coterie::node {

enum class OverdueUse : uint8_t { none, names, contents };

// What the read may show of keys and fields with a deadline up to `time_ms`. A scan, a search or a script may
// meet any of them. `args` is scratch space.
OverdueUse use_of_overdue_keys(const state::State& state, const state::CommandView& read,
                               int64_t time_ms, std::vector<std::string_view>& args);

// Whether it is the read behind a WATCH, or a group's part of that. A stale one must see overdue keys: otherwise it
// would take them for absent, and EXEC would miss that they have expired since.
bool is_watch(const state::CommandView& read);

// A copy for other stale reads, and for those that list or count keys. These must work while the log is full, so that a user
// can find something to delete.
state::State without_overdue_keys(const state::State& state, int64_t time_ms);

}  // namespace coterie::node
