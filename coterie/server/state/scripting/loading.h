// What the commands that load and flush scripts share with those for libraries.
#pragma once

#include <cstdint>

#include "coterie/server/state/executor.h"
#include "coterie/server/state/scripting/script_host.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state {

// Calls load(uint64_t& steps_left) -> Result with the budget for compiling. An error is answered.
template <class Load>
auto within_budget(Execution& x, uint64_t steps, const Load& load) {
  ScriptBudget& budget = x.executor()->script_budget();
  const uint64_t granted = budget.next(steps, x.feature_level());
  uint64_t steps_left = granted;
  auto loaded = load(steps_left);
  budget.note(granted - steps_left, !loaded && loaded.error().fault == Fault::timed_out);
  if (!loaded) x.reply().error(loaded.error().message);
  return loaded;
}

inline bool is_flush_mode(script::Words args) {
  return args.empty() ||
         (args.size() == 1 && (same_word(args[0], "sync") || same_word(args[0], "async")));
}

}  // namespace coterie::state
