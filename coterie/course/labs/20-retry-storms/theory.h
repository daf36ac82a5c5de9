// The fluid approximation of a queue with timeouts and retries: requests are a continuous flow, and
// the backlog grows by what comes and shrinks by what the server does (Kleinrock, "Queueing
// Systems", volume 2, 1976). What finds a backlog above the timeout fails, and returns
// after the timeout and a backoff. Nothing here is used by service.h.
//
// Times are in seconds, and requests are measured by the seconds of work that they need.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

namespace coterie::labs::storms {

struct Fluid {
  double load = 0.6;
  double stall_at = 0, stall = 0;
  uint32_t length = 30;
  double timeout = 1;
  uint32_t attempts = 1;
  double backoff = 0;                 // the wait before retry k is uniform up to backoff * 2^(k-1)
  std::optional<double> budget = {};  // retries for each first attempt
  double reserve = 0;                 // of the budget
};

struct Flow {
  std::vector<double> answers, attempts;  // in each second, as shares of what the server can do
  double answered = 0;                    // share of all calls
};
Flow solve(const Fluid& fluid);  // REQUIRES: load > 0, timeout >= 0.1

// Mean response time of an M/D/1 queue, in units of the work: the Pollaczek-Khinchine formula.
inline double steady_response(double load) { return 1 + load / (2 * (1 - load)); }

}  // namespace coterie::labs::storms
