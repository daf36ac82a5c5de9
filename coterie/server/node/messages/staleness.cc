// See staleness.h.
#include "coterie/server/node/messages/staleness.h"

#include <algorithm>

#include "coterie/server/node/messages/node_view.h"

namespace coterie::node {

// The monotonic clock stands still while a machine is suspended, so the wall clock is asked as well.
std::optional<Duration> staleness_at(Now asked, const Freshness& freshness) {
  constexpr int64_t clock_error_share = 1'000;  // a clock may be slow by one part in so many
  if (freshness.next_round == 0) return Duration();
  if (!freshness.complete_at) return std::nullopt;
  const Now complete = *freshness.complete_at;
  if (complete.monotonic >= asked.monotonic) return Duration();
  const int64_t wall_ms =
      std::clamp<int64_t>(asked.wall.ms - complete.wall.ms, 0, ReadBounds::staleness_ms_max + 1);
  const Duration passed = std::max(asked.monotonic - complete.monotonic, milliseconds(wall_ms));
  return passed + passed / clock_error_share;
}

}  // namespace coterie::node
