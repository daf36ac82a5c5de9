// See theory.h.
#include "coterie/course/labs/17-ring/theory.h"

#include <algorithm>
#include <cmath>
#include <numeric>

#include "coterie/base/random.h"

namespace coterie::labs::sharding {

// The pairs of remainders repeat after lcm(before, after) hashes, and only the first ones agree.
double moved_by_modulo(uint32_t before, uint32_t after) {
  return 1 - static_cast<double>(std::min(before, after)) / std::lcm(before, after);
}

// The integral of the probability that the largest is above x, by Simpson's rule.
double fullest_on_ring(uint32_t nodes, uint32_t virtual_nodes) {
  const auto some_above = [&](double x) {
    double above = 0, term = portable_exp(-x);
    for (uint32_t k = 1; k <= virtual_nodes; ++k) {
      above += term;
      term *= x / k;
    }
    return 1 - portable_pow(std::max(0.0, 1 - above), nodes);
  };
  constexpr int steps = 80;
  const double reach = 6 * std::sqrt(virtual_nodes);
  const double from = std::max(0.0, virtual_nodes - reach), to = virtual_nodes + reach + 10;
  const double step = (to - from) / steps;
  double sum = some_above(from) + some_above(to);
  for (int i = 1; i < steps; ++i) sum += (i % 2 == 1 ? 4 : 2) * some_above(from + i * step);
  return (from + sum * step / 3) / virtual_nodes;
}

}  // namespace coterie::labs::sharding
