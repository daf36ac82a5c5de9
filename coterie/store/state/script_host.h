// Runs a script or a function against the state: which commands it may call, what they cost, and
// the undoing of all when it exceeds a budget.
#pragma once

#include <cstdint>
#include <optional>

#include "coterie/store/script/interpreter.h"
#include "coterie/store/state/execution.h"

namespace coterie::state {

// Writes the reply of EVAL, FCALL and their variants. Of `invocation` it sets seed and steps.
// `flags`: script::Flag; none for a script without a shebang.
void run_script(Execution& execution, script::Invocation invocation, std::optional<uint8_t> flags);

// What a command will cost a script, in steps, by its words and the size of what it goes through.
// Its reply and the memory that it takes are counted afterwards (script_costs.cc).
uint64_t steps_of(const StateData& state, uint8_t db, const CommandDefinition& command,
                  script::Words words);

}  // namespace coterie::state
