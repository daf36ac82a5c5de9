// Random plots for tests: names of any length, values of any size, infinity and NaN.
#pragma once

#include <limits>
#include <string>

#include "coterie/base/random.h"
#include "coterie/tools/picture/plot/plot.h"

namespace coterie::picture {

// Words of all lengths, some with characters that matter to HTML.
inline std::string random_words(Random& random, uint64_t words_max) {
  const char* const words[] = {"a",
                               "leader",
                               "<b>",
                               "of",
                               "availability",
                               "&",
                               "the",
                               "Wiederherstellungszeit",
                               "\xc3\xa9t\xc3\xa9",
                               "99"};
  std::string text;
  for (uint64_t i = random.below(words_max + 1); i > 0; --i) {
    text += (text.empty() ? "" : " ") + std::string(words[random.below(std::size(words))]);
  }
  return text;
}

inline double random_value(Random& random, double scale) {
  const double values[] = {0,
                           1,
                           -1,
                           1e300,
                           1e-300,
                           std::numeric_limits<double>::infinity(),
                           std::numeric_limits<double>::quiet_NaN()};
  if (random.chance(0.02)) return values[random.below(std::size(values))];
  return scale * (random.chance(0.1) ? random.pareto(1, 0.5) : random.unit());
}

inline Axis random_axis(Random& random) {
  const char* const units[] = {"", "ms", "s", "%", "requests/s", "us"};
  Axis axis;
  axis.label = random_words(random, 8);
  axis.unit = units[random.below(std::size(units))];
  axis.logarithmic = random.chance(0.3);
  if (random.chance(0.2)) axis.low = random_value(random, 10);
  if (random.chance(0.2)) axis.high = random_value(random, 100);
  if (random.chance(0.25)) {
    for (uint64_t i = random.between(1, 12); i > 0; --i) {
      axis.names.push_back(random_words(random, 6));
    }
  }
  return axis;
}

inline Plot random_plot(uint64_t seed) {
  Random random(seed);
  Plot plot;
  plot.title = random_words(random, 30);
  plot.x = random_axis(random);
  plot.y = random_axis(random);
  const double x_scale = portable_exp(static_cast<double>(random.between(-25, 25)));
  const double y_scale = portable_exp(static_cast<double>(random.between(-25, 25)));
  for (uint64_t i = random.below(random.chance(0.1) ? 20 : 5); i > 0; --i) {
    Curve curve;
    curve.name = random_words(random, random.chance(0.2) ? 12 : 2);
    curve.role = static_cast<Curve::Role>(random.below(4));
    curve.shape = static_cast<Curve::Shape>(random.below(5));
    const bool sequence = random.chance(0.7);
    double x = random_value(random, x_scale);
    for (uint64_t n = random.below(random.chance(0.1) ? 900 : 12); n > 0; --n) {
      if (plot.x.names.empty()) {
        x = sequence ? x + random.unit() * x_scale / 10 : random_value(random, x_scale);
      } else {
        x = static_cast<double>(random.below(plot.x.names.size()));
      }
      curve.points.push_back({x, random_value(random, y_scale), random.unit() * y_scale / 9});
    }
    plot.curves.push_back(std::move(curve));
  }
  for (uint64_t i = random.below(random.chance(0.1) ? 15 : 4); i > 0; --i) {
    const bool on_y = random.chance(0.4);
    plot.marks.push_back(
        {random_value(random, on_y ? y_scale : x_scale), random_words(random, 7), on_y});
  }
  return plot;
}

}  // namespace coterie::picture
