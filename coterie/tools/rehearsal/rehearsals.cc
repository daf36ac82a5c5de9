// See rehearsals.h.
#include "coterie/tools/rehearsal/rehearsals.h"

namespace coterie::rehearsal {

std::optional<std::string> rehearse(uint64_t seed) {
  constexpr uint64_t seeds_per_turn = 16;
  const auto named = [](const char* name) {
    return
        [name](const std::string& reason) { return std::string("with ") + name + ", " + reason; };
  };
  if (seed % seeds_per_turn == 5) return rehearse_standby(seed).transform(named("a standby"));
  if (seed % seeds_per_turn == 13) return rehearse_undo(seed).transform(named("a mistake"));
  return std::nullopt;
}

}  // namespace coterie::rehearsal
