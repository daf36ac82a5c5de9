// What a leader writes to its node's log about conditions that spoil expiry: log time that is ahead
// of the clocks, and an import that was abandoned. Each is repeated every hour while it lasts.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/server/state/state.h"

namespace coterie::node {

class TimeWarnings {
 public:
  // The lines that are due. `ahead_ms`: log time minus the clocks of a majority.
  std::vector<std::string> take(const state::State& state, int64_t ahead_ms, Instant now);

 private:
  Instant ahead_at_{INT64_MIN};  // when each may be said again
  Instant import_at_{INT64_MIN};
};

}  // namespace coterie::node
