// When the requests of a thread are due; their latency counts from then.
//
// In a closed loop a request is due when a client is free. A server that stands still is therefore
// asked nothing, and its pause is in few latencies: coordinated omission (Tene, "How NOT to Measure
// Latency", 2013; Schroeder, Wierman and Harchol-Balter, "Open Versus Closed", 2006). In an open
// loop request n is due at n / rate, whatever the server does. Those that wait for a client are a
// range of numbers, and take no memory.
#pragma once

#include <cstdint>

#include "coterie/base/time.h"
#include "coterie/tools/load/plan.h"
#include "coterie/tools/load/tally.h"

namespace coterie::load {

class Schedule {
 public:
  // The warm-up begins at `start`. REQUIRES: check_plan(plan)
  Schedule(const Plan& plan, Share share, Instant start);

  // Requests that are due earlier are the warm-up.
  Instant measured_from() const { return measured_from_; }
  // Nothing is due from then on. Instant::never(): a closed loop that counts its requests.
  Instant end() const { return end_; }

  // Instant::never(): there are no more.
  Instant next_due(Instant now) const;
  // The same, and goes on to the next. REQUIRES: next_due(now) <= now
  Instant take(Instant now);
  // Ends early: what is not due yet never will be.
  void stop(Instant now);
  // Accounts for all that were not taken. REQUIRES: in an open loop, now >= end()
  void count_unsent(Instant now, Tally& tally) const;

 private:
  Instant due(int64_t number) const;
  int64_t count_due_within(Duration time) const;

  uint64_t rate_;
  Share share_;
  Instant measured_from_;
  Instant end_;
  int64_t next_ = 0;  // of this thread; an open loop's warm-up has the negative numbers
  int64_t count_ = INT64_MAX;
};

}  // namespace coterie::load
