// The production Raft machines, spread over cities: how long a write at the leader takes until it
// is committed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "coterie/tools/picture/run.h"

namespace coterie::labs {

inline constexpr double sync_ms = 0.2;  // of every replica's disk

struct RaftCommit {
  double ms = 0;
  // How much longer the last of the cities shows the old value to whoever reads it there; 0 when
  // not asked for.
  double stale_ms = 0;
  std::optional<picture::Run> story;  // of the last write
};

// The first of the cities leads.
// REQUIRES: 1 to 7 cities
// `to_the_end`: until all replicas have applied it. A story needs that.
RaftCommit measure_commit(const std::vector<size_t>& replicas, double detour, uint64_t seed,
                          bool to_the_end, bool story);

}  // namespace coterie::labs
