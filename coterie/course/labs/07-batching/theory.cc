// See theory.h.
#include "coterie/course/labs/07-batching/theory.h"

#include <algorithm>
#include <cmath>
#include <vector>

#include "coterie/base/random.h"

namespace coterie::labs::batch {

namespace {

// How often nobody comes while a batch is served. Let G(z) be the generating function of a batch's
// size, and v(z) = e^(-l c (1-z)), A(z) = e^(-l a (1-z)). Then G(z) = A(z) G(v(z)) - (1-z) p, for a
// batch of none becomes one of one. From G(0) = 0, unrolled along 0, v(0), v(v(0)) ... -> 1.
double nobody_comes(double per_batch, double per_item) {
  double z = 0, product = 1, sum = 0;
  while (1 - z > 1e-13) {
    sum += product * (1 - z);
    product *= portable_exp(-per_batch * (1 - z));
    z = portable_exp(-per_item * (1 - z));
  }
  return product / sum;
}

}  // namespace

Expected natural(const Cost& cost, double rate) {
  const double a = cost.batch_s, c = cost.item_s;
  const double la = rate * a, lc = rate * c;
  const double none = nobody_comes(la, lc);
  // Moments of the size X, from X' = Poisson(l (a + c X)), or 1 if that is 0.
  const double mean = (la + none) / (1 - lc);
  const double coming = la + lc * mean;
  const double square = (coming + la * la + 2 * la * lc * mean + none) / (1 - lc * lc);
  // Who comes during a batch sees half of it, and then all of his own.
  const double service_square = a * a + 2 * a * c * mean + c * c * square;
  return {mean, (rate * service_square / 2 + a * mean + c * square) / mean};
}

double company_s(double rate, double size) { return (size - 1) / (2 * rate); }

double utilization(const Cost& cost, double rate, double size) {
  return rate * cost.of(size) / size;
}

double fixed_latency_s(const Cost& cost, double rate, double size) {
  const double busy = utilization(cost, rate, size);
  return company_s(rate, size) + cost.of(size) + busy * busy / (2 * rate * (1 - busy));
}

double size_at_the_wall(const Cost& cost, double rate) {
  return rate * cost.batch_s / (1 - rate * cost.item_s);
}

size_t best_size(const Cost& cost, double rate) {
  // Latency falls to one lowest point and then rises.
  double size = std::floor(size_at_the_wall(cost, rate)) + 1;
  while (fixed_latency_s(cost, rate, size + 1) < fixed_latency_s(cost, rate, size)) size += 1;
  return static_cast<size_t>(size);
}

namespace {

// Probabilities of `first`, `first` + 1 ... from the most likely number outwards, so that nothing
// is too small to begin with.
struct Poisson {
  size_t first = 0;
  std::vector<double> p;

  explicit Poisson(double mean) {
    const auto middle = static_cast<size_t>(std::floor(mean));
    std::vector<double> below;
    double term = 1, all = 0;
    for (size_t k = middle; k > 0 && term > 1e-18; --k) {
      term *= static_cast<double>(k) / mean;
      below.push_back(term);
    }
    first = middle - below.size();
    p.assign(below.rbegin(), below.rend());
    term = 1;
    for (size_t k = middle; term > 1e-18; ++k) {
      p.push_back(term);
      term *= mean / static_cast<double>(k + 1);
    }
    for (const double one : p) all += one;
    for (double& one : p) one /= all;
  }
};

}  // namespace

Expected lingering(const Cost& cost, double rate, double size, double linger_s) {
  const Poisson others(rate * linger_s);
  double mean = 0, square = 0, company = 0;  // company of all requests of a batch together
  for (size_t i = 0; i < others.p.size(); ++i) {
    const auto more = static_cast<double>(others.first + i);
    const double p = others.p[i], requests = std::min(more + 1, size);
    mean += p * requests;
    square += p * requests * requests;
    // Not full in time: the first waits to the end, the others half of it.
    if (more + 1 < size) company += p * linger_s * (1 + more / 2);
    // Full after the time that size - 1 others need: so many or more come before the end.
    if (more >= size) company += p * size / 2 * (size - 1) / rate;
  }
  return {mean, (company + cost.batch_s * mean + cost.item_s * square) / mean};
}

}  // namespace coterie::labs::batch
