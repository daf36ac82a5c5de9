// See contest.h. Times are in mean round trips.
#include "coterie/course/labs/08-lost-update/contest.h"

#include <algorithm>

#include "coterie/base/random.h"

namespace coterie::labs::lost {

namespace {

constexpr size_t steps = 60;
constexpr double step = 3.0 / steps;

// That a round trip is over: half of it always, then two exponential parts (views.h).
double trip_is_over(double after) {
  const double more = (after - 0.5) / 0.25;
  return more <= 0 ? 0 : 1 - portable_exp(-more) * (1 + more);
}

using Density = std::vector<double>;  // chance of each step

Density after(const Density& one, const Density& other) {
  Density sum(steps);
  for (size_t i = 0; i < steps; ++i)
    for (size_t j = 0; j <= i; ++j) sum[i] += one[j] * other[i - j];
  return sum;
}

}  // namespace

Contest::Contest() {
  Density trip(steps), rest(steps);  // a whole one, and what is left of one that has begun
  double through = 0;
  for (size_t i = 0; i < steps; ++i) {
    const double now = trip_is_over(step * static_cast<double>(i));
    const double next = trip_is_over(step * static_cast<double>(i + 1));
    trip[i] = next - now;
    rest[i] = (1 - (now + next) / 2) * step;
    fresh_.push_back(through);
    through += (now + next) / 2 * step;
  }
  const Density returns = after(rest, trip);
  double back = 0;
  for (size_t i = 0; i < steps; ++i) {
    alone_.push_back(portable_log(std::max(1 - back, 1e-12)));
    back += returns[i];
  }
}

double Contest::changes(double trying, double coming) const {
  double gap = 0;
  for (size_t i = 0; i < steps; ++i)
    gap += portable_exp(trying * alone_[i] - coming * fresh_[i]) * step;
  return 1 / gap;
}

double Contest::counted(const Site& site, uint64_t views, int64_t patience) const {
  const double coming = site.crowd();
  if (coming < 0.5) return 1;  // far from what a key can take
  constexpr int parts = 150;
  const double lasting = std::max(static_cast<double>(views) / coming, 20.0), by = lasting / parts;
  double trying = 0, done = 0;
  const auto go_on = [&](double come, double trips) {
    const double won = std::min(trying, changes(trying, come) * trips);
    trying += come * trips - won;
    done += won;
  };
  for (int i = 0; i < parts; ++i) go_on(coming, by);
  for (int64_t i = 0; i < patience; ++i) go_on(0, 1);
  return std::min(1.0, done / (coming * lasting));
}

}  // namespace coterie::labs::lost
