// See outage.h.
#include "coterie/course/labs/04-spof/outage.h"

#include <algorithm>

#include "coterie/base/random.h"

namespace coterie::labs::failover {

ExpectedOutage expect_outage(const RaftServiceOptions& options) {
  const double timeout = options.timeout.seconds(), delay = options.delay.seconds();
  // The least of n - 1 waits, each uniform in [T, 2T). They began with the last heartbeat: it was
  // sent half an interval before the crash, on average, and took its way.
  const double wait = timeout + timeout / static_cast<double>(options.replicas);
  const double heard = options.heartbeat().seconds() / 2 - delay;
  // Pre-vote, vote and the leader's first entry: there and back, and the syncs they wait for.
  return {wait - heard, 6 * delay + 3 * options.sync.seconds()};
}

double expect_missed_s(const RaftServiceOptions& options, double between_s, double until_s) {
  const double timeout = options.timeout.seconds(), n = static_cast<double>(options.replicas);
  const double lasted_s =
      expect_outage(options).lasted_s() + (options.heartbeat().seconds() - between_s) / 2;
  // Of the outage only the least of the waits is spread widely. It is longer than t with
  // probability (2 - t/T)^(n-1); the integral of that up to the end is what is missed.
  const double rest_s = lasted_s - (timeout + timeout / n);
  const double left = std::clamp(2 - (until_s - rest_s) / timeout, 0.0, 1.0);
  if (left == 1) return until_s;
  return lasted_s - timeout / n * portable_pow(left, n);
}

}  // namespace coterie::labs::failover
