// See plots.h.
#include "coterie/course/labs/07-batching/plots.h"

#include <algorithm>
#include <array>
#include <cmath>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/number_text.h"

namespace coterie::labs::batch {

using picture::Curve;
using Policy = Plan::Policy;

namespace {

constexpr double busy_most = 0.97;  // beyond, a short run has not seen what it waits for

// Enough for a point in a picture; rows ask for more.
uint64_t requests_for(double size, uint64_t runs) {
  return static_cast<uint64_t>(size * static_cast<double>(std::max<uint64_t>(runs / 200, 6))) + 1;
}

// The same for all rates, so that one sees the wall come nearer when the rate rises.
constexpr std::array<size_t, 12> sizes = {1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000};

// Too short a time makes batches too small.
bool lingering_keeps_up(const Shop& shop, double size) {
  const double usual = lingering(shop.cost, shop.rate, size, shop.linger_s).size;
  return utilization(shop.cost, shop.rate, usual) <= busy_most;
}

}  // namespace

std::string time_text(double seconds) {
  if (seconds < 1e-3) return fmt::format("{:.3g} us", seconds * 1e6);
  return seconds < 1 ? fmt::format("{:.3g} ms", seconds * 1e3) : fmt::format("{:.3g} s", seconds);
}

picture::Plot sizes_plot(const Shop& shop, const Cost& done, double natural_s, double best_s,
                         uint64_t runs, uint64_t seed) {
  const size_t best = best_size(shop.cost, shop.rate);
  picture::Plot plot;
  plot.title = fmt::format("Natural batches take {}; the best fixed size, {}, takes {}",
                           time_text(natural_s), best, time_text(best_s));
  plot.x = {.label = "requests until a batch is full",
            .logarithmic = true,
            .low = static_cast<double>(sizes.front()),
            .high = static_cast<double>(sizes.back())};
  plot.y = {.label = "from request to answer", .unit = "ms", .logarithmic = true};
  // The same for each rate, so that one sees the curves move.
  plot.y.low = 1e3 * shop.cost.batch_s;
  plot.y.high = 300 * *plot.y.low;
  Curve fixed{"fixed: wait until it is full"}, natural{"natural: never wait"};
  Curve lingers{fmt::format("lingering: {} at most", time_text(shop.linger_s))};
  std::vector<size_t> shown(sizes.begin(), sizes.end());
  if (std::find(shown.begin(), shown.end(), best) == shown.end()) shown.push_back(best);
  std::sort(shown.begin(), shown.end());
  for (const size_t size : shown) {
    const auto x = static_cast<double>(size);
    if (utilization(shop.cost, shop.rate, x) > busy_most) continue;
    const auto point = [&](const Plan& plan, double usual) {
      const Served served =
          serve(plan, done, shop.rate, requests_for(usual, runs), mix_seed(seed, size));
      return picture::PlotPoint{x, 1e3 * served.latency_s.mean(),
                                1e3 * served.latency_s.standard_error()};
    };
    fixed.points.push_back(point({Policy::fixed, size}, x));
    natural.points.push_back({x, 1e3 * natural_s});
    if (lingering_keeps_up(shop, x)) {
      const double usual = lingering(shop.cost, shop.rate, x, shop.linger_s).size;
      lingers.points.push_back(point({Policy::lingering, size, shop.linger_s}, usual));
    }
  }
  const double wall = size_at_the_wall(shop.cost, shop.rate), first = std::max(wall, 1.0);
  const auto last = static_cast<double>(sizes.back());
  const auto theory = [&](const Curve& of, auto latency_s) {
    Curve curve{of.name, Curve::Role::theory};
    const double highest = *plot.y.high / 1e3;
    for (double x = first * 1.0001, step = 1.0002; x < last * step; x *= step) {
      step = std::min(step * step, 1.2);  // many where the wall is steep
      const double s = latency_s(std::min(x, last));
      if (s > 0 && s <= highest) curve.points.push_back({std::min(x, last), 1e3 * s});
    }
    plot.curves.push_back(std::move(curve));
  };
  theory(fixed, [&](double x) { return fixed_latency_s(shop.cost, shop.rate, x); });
  theory(lingers, [&](double x) {
    return lingering_keeps_up(shop, x) ? lingering(shop.cost, shop.rate, x, shop.linger_s).latency_s
                                       : 0;
  });
  // Natural ones have no size to choose.
  const double at_any_ms = 1e3 * batch::natural(shop.cost, shop.rate).latency_s;
  plot.curves.push_back({natural.name, Curve::Role::theory, {{1, at_any_ms}, {last, at_any_ms}}});
  for (Curve* measured : {&fixed, &lingers, &natural}) plot.curves.push_back(std::move(*measured));
  if (wall > 1)
    plot.marks.push_back(
        {wall, fmt::format("fewer than {:.0f} cannot keep up", std::floor(wall) + 1)});
  return plot;
}

picture::Plot rates_plot(const Shop& shop, const Cost& done, uint64_t runs, uint64_t seed) {
  picture::Plot plot;
  plot.title = fmt::format("One by one ends at {} a second, natural batches at {}",
                           lab::number_text(std::round(1 / shop.cost.of(1))),
                           lab::number_text(std::round(1 / shop.cost.item_s)));
  plot.x = {.label = "requests a second", .logarithmic = true};
  plot.y = {.label = "from request to answer", .unit = "ms", .logarithmic = true};
  const double most = 0.95 / shop.cost.item_s;
  const double least = std::min(100.0, most / 100);
  const auto add = [&](std::string name, size_t size) {  // 0: natural
    Curve theory{name, Curve::Role::theory}, measured{std::move(name)};
    const auto full = static_cast<double>(size);
    for (double rate = least; rate <= most; rate *= 1.25) {
      if (size > 0 && utilization(shop.cost, rate, full) > busy_most) break;
      theory.points.push_back({rate, 1e3 * (size > 0 ? fixed_latency_s(shop.cost, rate, full)
                                                     : natural(shop.cost, rate).latency_s)});
    }
    for (double rate = least; rate <= most; rate *= std::sqrt(10.0)) {
      if (size > 0 && utilization(shop.cost, rate, full) > busy_most) break;
      const double usual = size > 0 ? full : natural(shop.cost, rate).size;
      const Served served =
          serve({size > 0 ? Policy::fixed : Policy::natural, size}, done, rate,
                requests_for(usual, size > 0 ? runs : 20 * runs), mix_seed(seed, size));
      measured.points.push_back(
          {rate, 1e3 * served.latency_s.mean(), 1e3 * served.latency_s.standard_error()});
    }
    plot.curves.insert(plot.curves.end(), {theory, measured});
  };
  add("natural", 0);
  add("one by one", 1);
  for (const size_t size : {10, 100, 1000}) add(fmt::format("batches of {}", size), size);
  return plot;
}

}  // namespace coterie::labs::batch
