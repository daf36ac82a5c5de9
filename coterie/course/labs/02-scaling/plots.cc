// See plots.h.
#include "coterie/course/labs/02-scaling/plots.h"

#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/02-scaling/queues.h"

namespace coterie::labs::scale {

using lab::number_text;
using picture::Curve;

namespace {

constexpr std::array<double, 5> loads = {0.3, 0.5, 0.7, 0.8, 0.9};

double whole(size_t machines) { return static_cast<double>(machines); }

}  // namespace

std::string seconds_text(double seconds) {
  return number_text(std::round(seconds * 1000) / 1000) + " s";
}

uint64_t steps_for(double load, uint64_t runs) {
  const double memory = 1 / ((1 - load) * (1 - load));
  return static_cast<uint64_t>(static_cast<double>(runs) * 60 * std::max(memory, 4.0));
}

picture::Plot time_plot(const Found& found) {
  picture::Plot plot;
  plot.title = fmt::format("{} {} fastest: {}. With {} it takes {}", found.best,
                           found.best == 1 ? "machine is" : "machines are",
                           seconds_text(found.best_s), 2 * found.best, seconds_text(found.twice_s));
  plot.x = {.label = "machines that share one job", .logarithmic = true};
  plot.y = {"until all is done, of one machine's time", "%"};
  plot.y.low = 0, plot.y.high = 150;  // the same for each job, so that they can be compared
  const double alone_s = found.even.work.seconds();
  const auto share = [&](double seconds) { return 100 * seconds / alone_s; };
  Curve even{"even parts"}, uneven{"uneven parts: wait for the slowest"};
  Curve even_theory{even.name, Curve::Role::theory},
      uneven_theory{uneven.name, Curve::Role::theory};
  Curve upgraded{"course: one machine, upgraded", Curve::Role::course};
  for (size_t i = 0; i < tried.size(); ++i) {
    const double n = whole(tried[i]);
    even.points.push_back({n, share(found.even_s[i])});
    if (i >= found.scattered.size()) continue;
    const lab::Sample& seconds = found.scattered[i].seconds;
    uneven.points.push_back({n, share(seconds.mean()), share(seconds.standard_error())});
  }
  for (size_t n = 1; n <= tried.back(); n += std::max<size_t>(n / 8, 1)) {
    even_theory.points.push_back({whole(n), share(expected_s(found.even, n))});
    if (n <= uneven_most)
      uneven_theory.points.push_back({whole(n), share(expected_s(found.uneven, n))});
    upgraded.points.push_back({whole(n), 100 / (1 + portable_log(whole(n)))});
  }
  plot.curves = {even_theory, uneven_theory, upgraded, even, uneven};
  return plot;
}

picture::Plot queues_plot(const lab::Setup& setup, double load) {
  const Shops now = expect_shops(load);
  picture::Plot plot;
  plot.title =
      fmt::format("The same four machines, {} % busy: {} services in four queues, {} in one",
                  number_text(100 * load), number_text(std::round(100 * now.separate) / 100),
                  number_text(std::round(100 * now.common) / 100));
  plot.x = {"how busy the machines are", "%"};
  plot.y = {.label = "from coming to leaving, in services", .logarithmic = true};
  const auto add = [&](const std::string& name, double Shops::*time) {
    Curve theory{name, Curve::Role::theory}, measured{name};
    for (int percent = 5; percent <= 95; percent += 5)
      theory.points.push_back({1.0 * percent, expect_shops(percent / 100.0).*time});
    plot.curves.insert(plot.curves.end(), {theory, measured});
  };
  add("four machines, a queue each", &Shops::separate);
  add("four machines, one queue", &Shops::common);
  add("one machine, four times as fast", &Shops::fast);
  for (const double one : loads) {
    const uint64_t steps = steps_for(one, setup.runs) / 4;
    const Shops found =
        observe_shops(one, steps, mix_seed(setup.seed, 1000 + std::llround(one * 100)));
    const Shops errors = errors_of_shops(one, steps);
    plot.curves[1].points.push_back({100 * one, found.separate, errors.separate});
    plot.curves[3].points.push_back({100 * one, found.common, errors.common});
    plot.curves[5].points.push_back({100 * one, found.fast, errors.fast});
  }
  return plot;
}

}  // namespace coterie::labs::scale
