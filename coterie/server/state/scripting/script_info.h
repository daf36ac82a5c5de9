// What a node asks about scripts and functions without running them.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "coterie/server/state/state.h"

namespace coterie::state {

// Whether the command runs a script or function that cannot write: by its variant, or by the flag
// no-writes. REQUIRES: its arity fits.
bool is_read_only_script(const StateData& data, const CommandDefinition& command,
                         std::span<const std::string_view> args);

// Whether it also leaves nothing to do for an entry: the cache has the script, and is not about to evict it.
bool is_script_served_as_read(const StateData& data, const CommandDefinition& command,
                              std::span<const std::string_view> args);

struct ScriptCounts {
  uint64_t scripts = 0;
  uint64_t libraries = 0;
  uint64_t functions = 0;
  uint64_t script_bytes = 0;  // of sources
  uint64_t library_bytes = 0;
  // Of this thread's interpreter, not of the state.
  uint64_t heap_bytes = 0;
  uint64_t compiled_bytes = 0;
};
ScriptCounts script_counts(const State& state);

}  // namespace coterie::state
