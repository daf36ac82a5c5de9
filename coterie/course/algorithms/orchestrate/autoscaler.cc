// See autoscaler.h.
#include "coterie/course/algorithms/orchestrate/autoscaler.h"

#include <algorithm>
#include <cmath>

#include "coterie/base/assert.h"

namespace coterie::orchestrate {

Autoscaler::Autoscaler(const AutoscalerOptions& options) : options_(options) {
  COTERIE_ASSERT(options.target > 0);
  COTERIE_ASSERT(options.replicas_min >= 1 && options.replicas_min <= options.replicas_max);
}

uint32_t Autoscaler::decide(const Usage& usage, Instant now) {
  const uint32_t present = usage.ready + usage.starting, wanted = wanted_for(usage);
  if (wanted_.empty()) wanted_.emplace_back(now, present);
  while (!wanted_.empty() && wanted_.back().second <= wanted) wanted_.pop_back();
  wanted_.emplace_back(now, wanted);
  while (wanted_.size() > 1 && now - wanted_.front().first >= options_.stabilization)
    wanted_.pop_front();
  const uint32_t stable = std::clamp(present, wanted, wanted_.front().second);
  return std::clamp(stable, options_.replicas_min, options_.replicas_max);
}

uint32_t Autoscaler::wanted_for(const Usage& usage) const {
  const uint32_t present = usage.ready + usage.starting;
  const double needed = usage.ready * usage.utilization / options_.target;
  const bool too_few = needed > present * (1 + options_.tolerance);
  const bool too_many = needed < usage.ready * (1 - options_.tolerance);
  if (!too_few && !too_many) return present;
  constexpr double rounding = 1e-9;  // 21 / 0.7 is 30, not a little more
  return static_cast<uint32_t>(
      std::clamp<double>(std::ceil(needed - rounding), 0, options_.replicas_max));
}

}  // namespace coterie::orchestrate
