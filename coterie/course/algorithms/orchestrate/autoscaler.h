// An autoscaler sets the number of a service's replicas from how busy they are, by the rule of
// Kubernetes' Horizontal Pod Autoscaler (its manual, "Algorithm details"):
//
//   wanted = ceil(ready replicas * utilization / target)
//
// Three things keep it from oscillating: small differences are ignored, replicas that are still
// starting count as idle when it considers more, and it goes down only to the highest number that
// it has wanted lately. Kubernetes' limits on the size of one step are left out.
//
// Utilization ends at 100 %, however many requests are turned away. So one step multiplies the
// replicas by 1 / target at most, and the next must wait until they are ready.
#pragma once

#include <cstdint>
#include <deque>
#include <utility>

#include "coterie/base/time.h"

namespace coterie::orchestrate {

struct AutoscalerOptions {
  double target = 0.7;
  double tolerance = 0.1;  // as a share of the target
  Duration stabilization = seconds(300);
  uint32_t replicas_min = 1, replicas_max = 1000;
};

struct Usage {
  uint32_t ready = 0, starting = 0;
  double utilization = 0;  // the mean of those that are ready
};

class Autoscaler {
 public:
  // REQUIRES: target > 0; 1 <= replicas_min <= replicas_max
  explicit Autoscaler(const AutoscalerOptions& options);

  // How many replicas there shall be, ready or starting. What it finds at its first call counts as
  // wanted, so a restart of the autoscaler stops nothing early. REQUIRES: `now` does not go back
  uint32_t decide(const Usage& usage, Instant now);

 private:
  uint32_t wanted_for(const Usage& usage) const;

  AutoscalerOptions options_;
  std::deque<std::pair<Instant, uint32_t>> wanted_;  // falling, so no more than replicas_max
};

}  // namespace coterie::orchestrate
