// The store is a cluster whose leader crashes before it answers: the view is counted, and the
// server does not know. The server asks again, and another leader answers. Whole nodes of the
// server, with their logs, elections and sessions.
#pragma once

#include <cstdint>
#include <optional>

#include "coterie/tools/picture/run.h"

namespace coterie::labs::lost {

struct AskedTwice {
  int64_t counted = 0;    // for one view
  int64_t first_ms = 0;   // when it was counted first, and the leader crashed
  int64_t second_ms = 0;  // when the second leader answered
  uint64_t old_leader = 0, new_leader = 0;
  std::optional<picture::Run> story;
};

AskedTwice ask_two_leaders(bool numbered, uint64_t seed, bool story = false);

}  // namespace coterie::labs::lost
