// See plots.h.
#include "coterie/course/labs/09-clocks/plots.h"

#include <array>
#include <cmath>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/09-clocks/account.h"
#include "coterie/course/labs/09-clocks/wall_time.h"

namespace coterie::labs::order {

using picture::Curve;

namespace {

constexpr std::array<double, 12> skews_ms = {0.3, 0.5, 1, 3, 10, 20, 30, 50, 100, 300, 1000, 5000};
constexpr double last_ms = 10'000;

Duration from_ms(double ms) { return {std::llround(ms * 1e6)}; }

picture::Plot over_skew(const lab::Setup& setup, double first_ms, std::string title,
                        std::string y) {
  picture::Plot plot;
  plot.title = std::move(title);
  plot.x = {"how far the two clocks are apart", "ms", true, first_ms, last_ms};
  plot.y = {std::move(y), "%", false, 0, 100};
  const double skew_ms = setup.settings.duration("skew").seconds() * 1000;
  if (skew_ms >= first_ms)
    plot.marks = {{skew_ms, lab::spoken(setup.settings.duration("skew")) + " apart"}};
  return plot;
}

// What was observed beside what is expected, both as a function of how far the clocks are apart.
template <class Observe, class Expected>
void add(picture::Plot& plot, const std::string& name, Observe observe, Expected expected) {
  Curve theory{name, Curve::Role::theory}, measured{name};
  const double first_ms = *plot.x.low;
  for (double ms = first_ms; ms <= last_ms; ms += first_ms < 1 ? ms / 24 : std::ceil(ms / 12))
    theory.points.push_back({ms, 100 * expected(from_ms(ms))});
  for (const double ms : skews_ms) {
    if (ms < first_ms) continue;
    const lab::Share share = observe(from_ms(ms));
    measured.points.push_back(lab::point_of(ms, share, expected(from_ms(ms))));
  }
  plot.curves.insert(plot.curves.end(), {theory, measured});
}

// One place behind the point is enough to see.
double percent(double share) { return std::round(1000 * share) / 10; }

}  // namespace

picture::Plot early_plot(const lab::Setup& setup) {
  const Duration way = setup.settings.duration("way"), skew = setup.settings.duration("skew");
  picture::Plot plot = over_skew(
      setup, 0.1,
      fmt::format("Clocks {} apart: {} % of messages to London arrive before they were sent",
                  lab::spoken(skew), lab::number_text(percent(expected_early(way, skew)))),
      "of the messages to the slower clock");
  const auto draw = [&](const std::string& name, Duration mean, uint64_t stream) {
    const auto expected = [&](Duration apart) { return expected_early(mean, apart); };
    const auto observe = [&](Duration apart) {
      const uint64_t seed = mix_seed(setup.seed, stream + static_cast<uint64_t>(apart.ns));
      return early_arrivals(mean, apart, setup.runs / 4, seed);
    };
    add(plot, name, observe, expected);
  };
  // How the first curve begins is seen before the reader has guessed: not that of the building,
  // which he is asked about.
  draw(fmt::format("to London: {}", lab::spoken(way)), way, 2);
  draw("in one building: 0.5 ms", building, 1);
  return plot;
}

picture::Plot lost_plot(const lab::Setup& setup) {
  const double rate = setup.settings.real("rate");
  const Duration usual = milliseconds(10);
  picture::Plot plot = over_skew(
      setup, 1,
      fmt::format("With clocks only 10 ms apart, {} % of the slower one's writes are lost",
                  lab::number_text(std::round(100 * expected_lost_writes(rate, usual)))),
      "of the slower clock's writes");
  for (const uint64_t divisor : {1, 10, 100}) {
    const double writes_per_s = rate / static_cast<double>(divisor);
    const auto expected = [&](Duration apart) { return expected_lost_writes(writes_per_s, apart); };
    const auto observe = [&](Duration apart) {
      const uint64_t seed =
          mix_seed(mix_seed(setup.seed, divisor), static_cast<uint64_t>(apart.ns));
      return lost_writes(writes_per_s, apart, setup.runs, seed);
    };
    const std::string name = writes_per_s == 1 ? "the other writes once a second"
                                               : fmt::format("the other writes {} times a second",
                                                             lab::number_text(writes_per_s));
    add(plot, name, observe, expected);
  }
  return plot;
}

picture::Plot opinions_plot(const Opinions& opinions) {
  const auto concurrent = static_cast<double>(opinions.concurrent);
  const auto ordered = static_cast<double>(opinions.pairs - opinions.concurrent);
  const auto rest = [](uint64_t part, double all) {
    return all > 0 ? percent(1 - static_cast<double>(part) / all) : 100;
  };
  picture::Plot plot;
  plot.title = fmt::format("Lamport's stamps order {:.0f} % of the pairs that have no order",
                           100 - rest(opinions.lamport.invented, concurrent));
  plot.x = {.label = "stamps", .names = {"wall time", "Lamport", "hybrid", "vector"}};
  plot.y = {"of such pairs of events", "%", false, 0, 100};
  Curve right{"cause and effect: in the right order"}, seen{"neither caused the other: told so"};
  right.shape = seen.shape = Curve::Shape::bars;
  double x = 0;
  for (const auto clock :
       {&Opinions::wall, &Opinions::lamport, &Opinions::hybrid, &Opinions::vector}) {
    right.points.push_back({x, rest((opinions.*clock).reversed, ordered)});
    seen.points.push_back({x, rest((opinions.*clock).invented, concurrent)});
    x += 1;
  }
  plot.curves = {right, seen};
  return plot;
}

}  // namespace coterie::labs::order
