// A leader tries a request that was set aside on a copy of its state, a slice at a time, to find out
// whether its scripts end (script_ending.h). The state itself is not changed.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "coterie/server/state/scripting/script_ending.h"

namespace coterie::state {

struct StateData;

// A copy whose commands nobody hears of.
StateData unobserved_copy(const StateData& state);

class ScriptSpeculation {
 public:
  // `steps_max`: of each script.
  ScriptSpeculation(const StateData& state, SetAsideRequest request, uint64_t steps_max);
  ~ScriptSpeculation();

  // None: it goes on.
  std::optional<ScriptEnding> advance();
  ScriptEnding ending_of_kill() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace coterie::state
