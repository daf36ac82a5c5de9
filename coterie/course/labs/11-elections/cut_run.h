// Who leads, and when, in the bully algorithm and in Raft under the same partition: it takes half
// of the nodes, or one less, and the leader with them, away from the others, and heals.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs {

inline constexpr Duration cut_at = milliseconds(500), cut_heals_at = milliseconds(2'500),
                          cut_end = milliseconds(3'500);

struct UnderCut {
  struct Change {
    double at_s = 0;
    size_t leaders = 0;  // so many nodes take themselves for the leader from now on
  };
  std::vector<Change> changes;  // the first at 0
  size_t when_healed = 0;       // leaders, at the end of the cut
  std::optional<picture::Run> story;
};

// `whole`: there is no cut.
UnderCut bully_under_cut(size_t nodes, bool watched = false, bool whole = false);
UnderCut raft_under_cut(size_t nodes, uint64_t seed, bool watched = false);  // the production one

}  // namespace coterie::labs
