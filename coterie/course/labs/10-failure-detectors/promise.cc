// See promise.h.
#include "coterie/course/labs/10-failure-detectors/promise.h"

#include <cmath>

#include "coterie/base/random.h"
#include "coterie/course/algorithms/detect/detector.h"

namespace coterie::labs {

namespace {

// The polar method (Marsaglia & Bray 1964) needs no sines.
double drawn_normal(Random& random) {
  for (;;) {
    const double x = 2 * random.unit() - 1, y = 2 * random.unit() - 1;
    const double square = x * x + y * y;
    if (square > 0 && square < 1) return x * std::sqrt(-2 * portable_log(square) / square);
  }
}

}  // namespace

Surprises surprises(const Heartbeats& heartbeats) {
  detect::PhiAccrual::Options options;
  options.threshold = phis[0];
  options.window = 1'000;  // as in the paper
  detect::Detector detector{detect::PhiAccrual(options)};
  Surprises mistakes;
  for (const Arrival& arrival : heartbeats.arrivals) {
    if (arrival.sequence <= detector.newest()) continue;
    // phi is dear, and most waits do not even reach the first threshold.
    const double phi = detector.suspects(arrival.at) ? detector.phi(arrival.at) : 0;
    if (detector.newest() != 0) {
      for (size_t i = 0; i < phis.size(); ++i) mistakes[i].add(phi >= phis.at(i));
    }
    detector.heard(arrival.sequence, arrival.at);
  }
  return mistakes;
}

double promised(int phi) {
  double share = 1;
  for (int i = 0; i < phi; ++i) share /= 10;
  return share;
}

Heartbeats normal_heartbeats(uint64_t count, uint64_t seed) {
  Random random(seed);
  Heartbeats heartbeats;
  heartbeats.sent = count;
  heartbeats.arrivals.reserve(count);
  Instant at;
  for (uint64_t i = 1; i <= count; ++i) {
    const double wait = std::max(1 + drawn_normal(random) / 10, 0.0);
    at = at + Duration{static_cast<int64_t>(wait * static_cast<double>(interval.ns))};
    heartbeats.arrivals.push_back({at, i});
  }
  return heartbeats;
}

}  // namespace coterie::labs
