// See theory.h.
#include "coterie/course/labs/18-caches/theory.h"

#include <vector>

#include "coterie/base/random.h"

namespace coterie::labs::caching {

lab::Moments plain_stampede(double reads) { return {1 + reads, reads}; }

// Time is counted in queries, from the expiry. A read at t < 0 refreshes with probability e^t, so
// expected(t) would have done so by t. Given the time of the first, the number of those that follow
// it within one query is Poisson.
lab::Moments early_stampede(double reads) {
  const auto expected = [&](double t) { return reads * (t < 0 ? portable_exp(t) : 1 + t); };
  constexpr int steps = 500;
  const double step = (portable_log(1 + reads) + 12) / steps;
  double none_yet = 1, mean = 0, square = 0;
  const auto add = [&](double probability, double t) {
    const double followers = expected(t + 1) - expected(t);
    mean += probability * followers;
    square += probability * followers * followers;
    none_yet -= probability;
  };
  for (int i = -steps; i <= 0; ++i)
    add(none_yet - portable_exp(-expected(i * step)), (i - 0.5) * step);
  add(none_yet, 0);
  return {1 + mean, mean + square - mean * mean};
}

// The reply must still be under way after the gap; from then on either is as likely to be first.
double overtaken(double gap, double jitter) { return portable_exp(-gap / jitter) / 2; }

double stale_share(double writes) { return 1 - (1 - portable_exp(-writes)) / writes; }

// A key is taken to be held if it was read within a time T, the same for all, in which `capacity`
// different keys are read. Newton's method finds T from below.
double hit_ratio(size_t keys, size_t capacity, double skew) {
  std::vector<double> rates(keys);
  double total = 0;
  for (size_t i = 0; i < keys; ++i)
    total += rates[i] = portable_pow(static_cast<double>(i + 1), -skew);
  for (double time = 0;;) {
    double room = static_cast<double>(capacity), misses = 0;
    for (const double rate : rates) {
      const double absent = portable_exp(-rate * time);
      room -= 1 - absent;
      misses += rate * absent;
    }
    if (room < 1e-3) return 1 - misses / total;
    time += room / misses;
  }
}

}  // namespace coterie::labs::caching
