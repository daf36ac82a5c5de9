// Two short runs that are followed in time: a server that goes down and comes back, under
// balance::HealthChecker, and a few requests as a space-time diagram.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/course/labs/16-balancing/fleet.h"
#include "coterie/tools/picture/plot/plot.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::fleet {

inline constexpr Duration down_at = milliseconds(500), up_at = milliseconds(2000);
inline constexpr Duration slow_start = milliseconds(1000), episode_length = milliseconds(4000);
inline constexpr Duration probe_interval = milliseconds(300), probe_timeout = milliseconds(50);
inline constexpr uint32_t failed_probes = 3;

// All of the server that goes down.
struct Downtime {
  std::vector<picture::PlotPoint> percent;  // of the requests, over seconds
  Duration chosen_for;                      // from going down to the last request that it refused
  lab::Share unnoticed;                     // of the requests while it was down and called healthy
  uint64_t most_to_another = 0;             // requests that the busiest other server got meanwhile
  lab::Share starting;                      // of those within `slow_start` of being healthy again
};

// The servers are equally fast here, and requests come at equal intervals.
Downtime observe_downtime(Options options, bool health_checks, uint64_t seed);

// With three servers, equal requests and equal intervals.
picture::Run draw_requests(Options options, uint64_t seed);

}  // namespace coterie::labs::fleet
