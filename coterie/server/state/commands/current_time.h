// The time for replies that state a duration, such as the rest of a time to live or how long a
// stream entry has been idle. The state's own time is the stamp of its newest entry, which on a
// quiet cluster can be seconds old.
#pragma once

#include <algorithm>
#include <cstdint>

#include "coterie/server/state/commands/options.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/execution.h"

namespace coterie::state {

// For a read that is served outside the log, log time as the leader has it now. While an entry is
// applied it is the entry's stamp, the same on every replica. It must not decide whether a key
// exists: only an entry makes a key expire, or two nodes could disagree about it.
inline int64_t current_ms(Execution& x) {
  const StateData* state = x.context().state;
  if (state == nullptr || state->activity == nullptr) return x.now_ms();
  return std::max(x.now_ms(), state->activity->now_ms);
}

// The deadlines of an import are its source's, and are never refused.
inline DeadlineClock deadline_clock(const Execution& x) {
  return {x.now_ms(), x.expiry_ms() < x.now_ms() ? 0 : x.settings().time_resets.ahead_ms};
}

// Whether it is TIME, which is of class write only to get the time of a new entry.
inline bool tells_time(const CommandDefinition& command) {
  return command.has(flag_keeps_data) && command.reach == Reach::keys && command.keys.empty();
}

// 0 for a deadline that has passed but has not been reached by an entry yet.
inline int64_t remaining_ms(Execution& x, int64_t deadline_ms) {
  return std::max<int64_t>(deadline_ms - current_ms(x), 0);
}

}  // namespace coterie::state
