// Workers at one counter are the machine repairman model, M/M/1 with a finite population:
// Kleinrock, "Queueing Systems", volume 1.
#pragma once

#include <algorithm>
#include <cstddef>

#include "coterie/course/labs/26-coupling/counter.h"

namespace coterie::labs::coupled {

// The share of the time in which somebody has a turn. The rest is Erlang's B formula.
inline double utilization(const Design& design) {
  const double load = design.away_s / design.turn_s;
  double idle = 1;
  for (size_t n = 1; n <= design.workers; ++n)
    idle = load * idle / (static_cast<double>(n) + load * idle);
  return 1 - idle;
}

inline double expected_per_second(const Design& design) {
  return utilization(design) / design.turn_s;
}

// That the victim is the server, or holds a lock that nobody releases.
inline double chance_of_stop(const Design& design) {
  const double servers = design.server ? 1 : 0;
  const double holders = design.lock && !design.robust ? utilization(design) : 0;
  return (servers + holders) / (servers + static_cast<double>(design.workers));
}

// That neither follower has noticed the leader's crash after so long: each waits for one to two
// timeouts from the last heartbeat, which on average is half an interval old.
inline double chance_of_no_leader(const lab::RaftServiceOptions& service, double after_s) {
  const double waited = (after_s + service.heartbeat().seconds() / 2) / service.timeout.seconds();
  const double still_waits = std::clamp(2 - waited, 0.0, 1.0);
  return still_waits * still_waits;
}

}  // namespace coterie::labs::coupled
