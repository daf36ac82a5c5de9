// The log time of a standby goes on while it gets nothing. Its data are those of its primary at the time in its
// position, so that is the moment which its backup restores.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "coterie/server/state/state.h"

namespace coterie::backup {

struct StandbyMoment {
  std::string primary;   // its id
  int64_t until_ms = 0;  // 0: no copy has ended
  bool is_whole = false;
};

// `control`: the control group, or an unsharded cluster. None: it is no standby.
std::optional<StandbyMoment> standby_moment_of(const state::State& control);

}  // namespace coterie::backup
