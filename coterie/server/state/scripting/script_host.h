// Runs a script or a function against the state: which commands it may call, what they cost, and
// the undoing of all when it exceeds a budget.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "coterie/server/script/interpreter.h"
#include "coterie/server/state/data/scripts.h"
#include "coterie/server/state/execution/execution.h"

namespace coterie::state {

// What the scripts of one entry, which may hold very many, have used together. Each script that
// exceeds its budget halves the steps of the later ones, so a pipeline of endless scripts takes
// little longer than two. When the scripts have used a hundred budgets together (two, if the budget
// is large), the rest get the least.
class ScriptBudget {
 public:
  uint64_t next(uint64_t usual, uint16_t feature_level) const;
  void note(uint64_t used, bool exceeded) {
    used_ += used;
    overruns_ += exceeded ? 1 : 0;
  }

 private:
  uint64_t used_ = 0;
  uint64_t overruns_ = 0;
};

// The memory that a script may use: once for its heap, and once for what it holds outside the heap.
uint64_t script_bytes_max(const StateData& state);

ScriptCache::Rules script_cache_rules(const StateData& state);

// Writes the reply of EVAL, FCALL and their variants. Of `invocation` it sets seed and steps.
// `flags`: script::Flag; none for a script without a shebang.
void run_script(Execution& execution, script::Invocation invocation, std::optional<uint8_t> flags);

// What a command will cost a script, in steps, by its words and the size of what it goes through.
// Its reply and the memory that it takes are counted afterwards (script_costs.cc).
uint64_t steps_of(const StateData& state, uint8_t db, const CommandDefinition& command,
                  script::Words words);

// With tiering, a value may have to come from the disk. Whether it does differs between replicas, so a script pays
// for each that it has not used lately.
class StoredReads {
 public:
  uint64_t steps_of(const StateData& state, uint8_t db, const CommandDefinition& command,
                    script::Words words);

 private:
  std::array<uint64_t, 16> recent_ = {};  // hashes of keys
};

}  // namespace coterie::state
