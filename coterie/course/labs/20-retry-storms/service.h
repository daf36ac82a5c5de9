// A front end calls one server through guard::GuardedCall. The server works through its queue in
// order, each request for the same time, whether or not its caller still waits. Once it stalls.
// Users come at random and do not wait for each other; the network takes no time.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/client/guard/guarded_call.h"
#include "coterie/client/guard/monitor.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::storms {

// Guards that never step in.
inline constexpr guard::CircuitBreaker::Options no_breaker{.calls_min = UINT64_MAX};
inline constexpr guard::RetryBudget::Options no_budget{.reserve = 1'000'000'000};

inline constexpr Duration last_part = seconds(5);

struct Options {
  Duration work = milliseconds(10);
  double load = 0.6;  // of first attempts, as a share of what the server can do
  Duration stall_at = seconds(3), stall = {};
  Duration length = seconds(30);  // in whole seconds

  guard::RetryPolicy retry = {};
  guard::CircuitBreaker::Options breaker = no_breaker;
  guard::RetryBudget::Options budget = no_budget;
  uint32_t calls_max = UINT32_MAX;  // under way at the front end; it fails others at once
  uint32_t queue_max = UINT32_MAX;  // at the server; it refuses others at once

  // Mistakes:
  bool budget_per_call = false;
  uint32_t users = UINT32_MAX;  // while so many wait, no call is made at all
};

struct Observed {
  std::vector<uint32_t> answers, attempts;  // in each second; answers that somebody waited for
  guard::Tally ended;                       // calls
  uint64_t calls = 0, retries = 0;
  uint64_t wasted = 0;  // requests that the server finished after their timeout
  uint64_t attempts_in_stall = 0;
  uint64_t failed_at_last = 0;  // calls, in the last_part of the run
};

Observed observe(const Options& options, uint64_t seed);

// The same as a space-time diagram, with users that come at equal intervals.
picture::Run draw(const Options& options);

// `clients` fail at the same moment, and so do all their retries. When each retry is made.
std::vector<Duration> retry_times(const guard::RetryPolicy& policy, uint32_t clients,
                                  uint64_t seed);

// One call passes through layers, each with so many attempts, to a database that is down. How many
// requests get there.
uint64_t requests_through(std::vector<int> attempts);

}  // namespace coterie::labs::storms
