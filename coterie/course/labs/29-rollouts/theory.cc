// See theory.h. Exposure is the new version's share of the requests, summed over time, in seconds.
#include "coterie/course/labs/29-rollouts/theory.h"

#include <algorithm>
#include <cmath>

#include "coterie/base/random.h"

namespace coterie::labs::deploy {

namespace {

// In step j, from 0, the new version has j of the n - 1 servers that serve. The way back mirrors
// the way there.
double rolling_exposure(const Options& options, double at_alarm) {
  const double n = options.servers, restart = options.restart.seconds();
  const auto after_steps = [&](double steps) {
    return restart * steps * (steps - 1) / 2 / (n - 1);
  };
  const double step =
      std::min(n, std::floor(0.5 + std::sqrt(0.25 + 2 * at_alarm * (n - 1) / restart)));
  const double alarm =
      step * restart + (at_alarm - after_steps(step)) / std::min(1.0, step / (n - 1));
  const double rollback = alarm + options.reaction.seconds();
  return 2 * after_steps(std::min(n, std::ceil(rollback / restart))) +
         std::max(0.0, rollback - n * restart);
}

double whole_exposure(Strategy strategy, const Options& options, double at_alarm) {
  if (strategy == Strategy::rolling) return rolling_exposure(options, at_alarm);
  if (strategy != Strategy::canary) return at_alarm + options.reaction.seconds();
  const double baked = options.bake.seconds() / options.servers;
  if (at_alarm > baked) return baked + rolling_exposure(options, at_alarm - baked);
  return at_alarm + options.reaction.seconds() / options.servers;
}

}  // namespace

lab::Moments expect_failures(Strategy strategy, const Options& options) {
  const double bug = options.bug;
  double later = 0, later_squared = 0;  // means, of the requests after the alarm
  double probability = portable_pow(bug, options.alarm), rest = 1;
  for (uint32_t requests = options.alarm; rest > 1e-7; ++requests) {
    const double at_alarm = (requests - 0.5) / options.rate;  // the middle of the last one's turn
    const double more =
        std::max(0.0, options.rate * whole_exposure(strategy, options, at_alarm) - requests);
    later += probability * more;
    later_squared += probability * more * more;
    rest -= probability;
    probability *= (1 - bug) * requests / (requests + 1 - options.alarm);
  }
  const double unserved =
      strategy == Strategy::all_at_once ? 2 * options.restart.seconds() * options.rate : 0;
  return {options.alarm + bug * later + unserved,
          bug * (1 - bug) * later + bug * bug * std::max(0.0, later_squared - later * later)};
}

}  // namespace coterie::labs::deploy
