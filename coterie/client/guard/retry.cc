// See retry.h.
#include "coterie/client/guard/retry.h"

#include <algorithm>

#include "coterie/base/assert.h"

namespace coterie::guard {

namespace {

constexpr Duration year = seconds(365 * 86'400);

// Doubles from `base`, stops at `cap`.
Duration step_of(Duration base, Duration cap, int retry) {
  Duration step = base;
  for (int i = 1; i < retry && step < cap; ++i) step = std::min(step * 2, cap);
  return step;
}

Duration draw(Duration low, Duration high, Random& random) {
  return nanoseconds(random.between(low.ns, high.ns));
}

}  // namespace

const char* jitter_name(Jitter jitter) {
  switch (jitter) {
    case Jitter::none:
      return "none";
    case Jitter::equal:
      return "equal";
    case Jitter::full:
      return "full";
    case Jitter::decorrelated:
      return "decorrelated";
  }
  return "?";
}

Duration RetryPolicy::wait(int retry, Duration before, Random& random) const {
  COTERIE_ASSERT(base.ns > 0 && base <= cap && cap <= year && retry >= 1);
  const Duration step = step_of(base, cap, retry);
  switch (jitter) {
    case Jitter::none:
      return step;
    case Jitter::equal:
      return draw(step / 2, step, random);
    case Jitter::full:
      return draw(Duration{}, step, random);
    case Jitter::decorrelated:
      return std::min(cap, draw(base, std::max(before, base) * 3, random));
  }
  return step;
}

RetryBudget::RetryBudget(const Options& options)
    : bucket_({.tokens = options.percent, .per = {100}, .burst = options.reserve}, Instant{}) {}

void RetryBudget::request() { ++requests_; }

bool RetryBudget::retry() {
  if (!bucket_.take(1, Instant{requests_})) return false;
  ++retries_;
  return true;
}

}  // namespace coterie::guard
