// See queues.h.
#include "coterie/course/labs/02-scaling/queues.h"

#include <array>
#include <cmath>
#include <vector>

#include "coterie/base/random.h"

namespace coterie::labs::scale {

namespace {

constexpr auto machines = static_cast<double>(shop_machines);

// Written without branches: no processor can guess what chance does.
struct Shop {
  std::array<uint64_t, shop_machines> queues{};
  uint64_t separate = 0, common = 0, fast = 0;
  uint64_t idle = 0, crowded = 0;  // of the queues: with nobody, with somebody who waits

  void change(bool arrives, size_t machine) {
    uint64_t& queue = queues[machine];
    const uint64_t was = queue;
    const uint64_t comes = arrives ? 1 : 0, goes = 1 - comes;
    queue += comes - (goes & static_cast<uint64_t>(was > 0));
    separate += queue - was;
    idle += static_cast<uint64_t>(queue == 0) - static_cast<uint64_t>(was == 0);
    crowded += static_cast<uint64_t>(queue > 1) - static_cast<uint64_t>(was > 1);
    common += comes - (goes & static_cast<uint64_t>(common > machine));  // the first are busy
    fast += comes - (goes & static_cast<uint64_t>(fast > 0));
  }
};

}  // namespace

Shops observe_shops(double load, uint64_t steps, uint64_t seed) {
  Random random(seed);
  Shop shop;
  shop.idle = shop_machines;
  const auto arrival = static_cast<uint64_t>(load / (1 + load) * 0x1.0p62);
  const auto change = [&] {
    // One number decides both: the lowest bits for which machine, the others what happens.
    const uint64_t bits = random.next();
    shop.change(bits >> 2 < arrival, bits % shop_machines);
  };
  for (uint64_t i = 0; i < steps / 16; ++i) change();  // an empty shop is not a usual one
  uint64_t separate = 0, common = 0, fast = 0, wasted = 0;
  for (uint64_t i = 0; i < steps; ++i) {
    change();
    separate += shop.separate;
    common += shop.common;
    fast += shop.fast;
    wasted += static_cast<uint64_t>(shop.idle > 0) & static_cast<uint64_t>(shop.crowded > 0);
  }
  // Little's law: how many are there, divided by how many come in the time of a service.
  const double coming = load * machines * static_cast<double>(steps);
  return {static_cast<double>(separate) / coming, static_cast<double>(common) / coming,
          static_cast<double>(fast) / coming,
          static_cast<double>(wasted) / static_cast<double>(steps)};
}

double erlang_c(size_t servers, double load) {
  const double offered = load * static_cast<double>(servers);
  double some_free = 0, term = 1;
  for (size_t k = 0; k < servers; ++k) {
    some_free += term;
    term *= offered / static_cast<double>(k + 1);
  }
  const double none_free = term / (1 - load);
  return none_free / (some_free + none_free);
}

Shops expect_shops(double load) {
  const auto all_four = [](double p) { return p * p * p * p; };
  // Not wasted: none is without work, or nobody waits.
  const double used = all_four(load) + all_four(1 - load * load) - all_four(load * (1 - load));
  return {1 / (1 - load), 1 + erlang_c(shop_machines, load) / (machines * (1 - load)),
          1 / (machines * (1 - load)), 1 - used};
}

namespace {

// Of the mean number in a queue, per step: 2 * sum over k of (sum up to k of (i - mean) p_i)^2 /
// (p_k arrival). REQUIRES: arrival < servers * finish
double variance_of_number(double arrival, double finish, size_t servers) {
  std::vector<double> p = {1};
  double all = 1, number = 0;
  while (p.back() > 1e-16 * all) {
    const double busy = static_cast<double>(std::min(p.size(), servers));
    p.push_back(p.back() * arrival / (busy * finish));
    all += p.back();
    number += p.back() * static_cast<double>(p.size() - 1);
  }
  const double mean = number / all;
  double below = 0, sum = 0;
  for (size_t k = 0; k < p.size(); ++k) {
    below += (static_cast<double>(k) - mean) * p[k] / all;
    sum += below * below / (p[k] / all * arrival);
  }
  return 2 * sum;
}

}  // namespace

Shops errors_of_shops(double load, uint64_t steps) {
  const double arrival = load / (1 + load), finish = 1 / (1 + load);
  const auto error = [&](double variance) {
    return std::sqrt(variance / static_cast<double>(steps)) / (load * machines);
  };
  const double wasted = expect_shops(load).wasted;
  const double apart = std::sqrt(finish) - std::sqrt(arrival);
  const double gap = apart * apart / machines;
  return {error(machines * variance_of_number(arrival / machines, finish / machines, 1)),
          error(variance_of_number(arrival, finish / machines, shop_machines)),
          error(variance_of_number(arrival, finish, 1)),
          std::sqrt(2 * wasted * (1 - wasted) / gap / static_cast<double>(steps))};
}

}  // namespace coterie::labs::scale
