// Which commands may hold which others: a transaction holds those that MULTI has queued, ONCE and
// FENCE one. A connection asks before the log, the state machine when an entry is applied: what it
// says of a pair is part of the format.
#pragma once

#include <string>

#include "coterie/server/state/execution/command.h"

namespace coterie::state {

// ONCE client number COMMAND, FENCE resource token COMMAND: arguments before the command.
inline constexpr size_t arguments_before_nested = 2;
inline bool holds_a_command(const CommandDefinition& command) {
  return command.number == number::once || command.number == number::fence;
}

// The error if `inner` may not stand in `outer`; empty: it may. REQUIRES: `outer` is number::exec,
// once or fence.
std::string nesting_error(const CommandDefinition& outer, const CommandDefinition& inner);

}  // namespace coterie::state
