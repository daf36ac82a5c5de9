// See phi_accrual.h.
#include "coterie/course/algorithms/detect/phi_accrual.h"

#include <algorithm>
#include <cmath>

#include "coterie/base/assert.h"
#include "coterie/course/algorithms/detect/normal_tail.h"

namespace coterie::detect {

namespace {
constexpr double ln_10 = 2.302585092994045684;
constexpr double wait_max = 10;  // times the usual
}  // namespace

PhiAccrual::PhiAccrual(const Options& options)
    : interval_(static_cast<double>(options.interval.ns)),
      least_deviation_(static_cast<double>(options.least_deviation.ns)),
      waits_(options.window) {
  COTERIE_ASSERT(options.threshold > 0 && interval_ > 0 && least_deviation_ > 0);
  deviations_allowed_ = normal_tail_point(-options.threshold * ln_10);
  const Duration quarter = options.interval / 4;
  waits_.add((options.interval - quarter).ns);
  waits_.add((options.interval + quarter).ns);
}

double PhiAccrual::deviation() const { return std::max(waits_.deviation(), least_deviation_); }

Instant PhiAccrual::trusted_until(const Heard& heard) {
  if (heard.previous) {
    const auto wait_ns = static_cast<double>((heard.at - *heard.previous).ns);
    const double usual_ns = std::max(waits_.mean(), interval_);
    waits_.add(static_cast<int64_t>(std::min(wait_ns, wait_max * usual_ns)));
  }
  const double allowed = waits_.mean() + deviations_allowed_ * deviation();
  return heard.at + Duration{static_cast<int64_t>(std::ceil(std::max(allowed, 0.0)))};
}

double PhiAccrual::phi(Duration silence) const {
  const double above = static_cast<double>(silence.ns) - waits_.mean();
  return -log_normal_tail(above / deviation()) / ln_10;
}

}  // namespace coterie::detect
