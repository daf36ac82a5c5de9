// Runs a script or a function against the state: which commands it may call, what they cost, and
// the undoing of all when it exceeds a budget.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "coterie/store/script/interpreter.h"
#include "coterie/store/state/execution.h"

namespace coterie::state {

// The steps of the scripts of one entry, which may hold very many. Each that exceeds its budget
// halves that of the later ones, so a pipeline of endless scripts takes little longer than two.
// When they have used a hundred budgets together, the rest get the least, a thousandth.
class ScriptBudget {
 public:
  uint64_t next(uint64_t usual) const {
    return usual >> (used_ > 100 * usual ? halvings_max : std::min(overruns_, halvings_max));
  }
  void note(uint64_t used, bool exceeded) {
    used_ += used;
    overruns_ += exceeded ? 1 : 0;
  }

 private:
  static constexpr uint64_t halvings_max = 10;
  uint64_t used_ = 0;
  uint64_t overruns_ = 0;
};

// Writes the reply of EVAL, FCALL and their variants. Of `invocation` it sets seed and steps.
// `flags`: script::Flag; none for a script without a shebang.
void run_script(Execution& execution, script::Invocation invocation, std::optional<uint8_t> flags);

// What a command will cost a script, in steps, by its words and the size of what it goes through.
// Its reply and the memory that it takes are counted afterwards (script_costs.cc).
uint64_t steps_of(const StateData& state, uint8_t db, const CommandDefinition& command,
                  script::Words words);

}  // namespace coterie::state
