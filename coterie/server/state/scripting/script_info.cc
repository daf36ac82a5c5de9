// See script_info.h.
#include "coterie/server/state/scripting/script_info.h"

#include "coterie/server/script/interpreter.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::state {

ScriptCounts script_counts(const State& state) {
  const StateData& data = state.data();
  const script::MemoryUse memory = script::memory_use();
  return {.scripts = data.scripts.size(),
          .libraries = data.libraries.size(),
          .functions = data.libraries.functions(),
          .script_bytes = data.scripts.bytes(),
          .library_bytes = data.libraries.bytes(),
          .heap_bytes = memory.heap_bytes,
          .compiled_bytes = memory.images_bytes};
}

}  // namespace coterie::state
