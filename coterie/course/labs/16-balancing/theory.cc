// See theory.h.
#include "coterie/course/labs/16-balancing/theory.h"

#include <algorithm>

#include "coterie/base/random.h"

namespace coterie::labs::fleet {

std::vector<double> found_on_arrival(double load, uint32_t turn, uint32_t room) {
  // The answers of a busy server between two of its arrivals are negative binomial.
  const double arrival_first = turn * load / (turn * load + 1);
  const double none = portable_pow(arrival_first, turn);
  std::vector<double> at_least(room + 1, 1);
  double exactly = none;
  for (uint32_t k = 1; k <= room; ++k) {
    at_least[k] = std::max(0.0, at_least[k - 1] - exactly);
    exactly *= (1 - arrival_first) * (turn + k - 1) / k;
  }
  // The chain rises from j to j + 1 as often as it falls from above j to j or below.
  std::vector<double> found(room + 1, 0);
  found[room] = 1;
  for (uint32_t j = room; j-- > 0;) {
    for (uint32_t i = j + 1; i <= room; ++i)
      found[j] += found[i] * at_least[std::min(i + 1, room) - j] / none;
    const double sum = 1 + found[j];
    for (double& one : found) one /= sum;
  }
  return found;
}

StaticTheory StaticTheory::round_robin(uint32_t servers, double slowdown, double load,
                                       uint32_t room) {
  const double each = load * (1 - (1 - 1 / slowdown) / servers);
  StaticTheory theory;
  theory.groups_ = {{1.0 / servers, slowdown, found_on_arrival(each * slowdown, servers, room)},
                    {1 - 1.0 / servers, 1, found_on_arrival(each, servers, room)}};
  return theory;
}

StaticTheory StaticTheory::weighted_random(uint32_t servers, double slowdown, double load,
                                           uint32_t room) {
  const double slow = 1 / (1 + (servers - 1) * slowdown);
  const std::vector<double> found = found_on_arrival(load, 1, room);
  StaticTheory theory;
  theory.groups_ = {{slow, slowdown, found}, {1 - slow, 1, found}};
  return theory;
}

double StaticTheory::refused() const {
  double sum = 0;
  for (const Group& group : groups_) sum += group.share * group.found.back();
  return sum;
}

double StaticTheory::mean() const {
  double sum = 0;
  for (const Group& group : groups_) {
    for (uint32_t ahead = 0; ahead + 1 < group.found.size(); ++ahead)
      sum += group.share * group.found[ahead] * (ahead + 1) * group.work;
  }
  return sum / (1 - refused());
}

// A request is still there if its server has answered at most those ahead of it: a Poisson count.
double StaticTheory::longer_than(double response) const {
  double sum = 0;
  for (const Group& group : groups_) {
    double exactly = portable_exp(-response / group.work), at_most = 0;
    for (uint32_t ahead = 0; ahead + 1 < group.found.size(); ++ahead) {
      at_most += exactly;
      sum += group.share * group.found[ahead] * at_most;
      exactly *= response / group.work / (ahead + 1);
    }
  }
  return sum / (1 - refused());
}

double StaticTheory::quantile(double q) const {
  const Group& slow = groups_.front();
  double low = 0, high = slow.work * (10 + 2 * static_cast<double>(slow.found.size()));
  for (int i = 0; i < 24; ++i) {
    const double middle = (low + high) / 2;
    (longer_than(middle) > 1 - q ? low : high) = middle;
  }
  return high;
}

// The sum of load^(2^i - 2), from i = 1.
double supermarket_response(double load) {
  double sum = 0;
  for (double term = 1; term > 1e-12; term *= term * load * load) sum += term;
  return sum;
}

// The integral of w / (others + w).
double slow_start_share(uint32_t servers) {
  const double others = servers - 1;
  return 1 - others * portable_log((others + 1) / (others + 0.1)) / 0.9;
}

}  // namespace coterie::labs::fleet
