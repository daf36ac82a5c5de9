// Plots of every kind that the labs have, and some that no lab should have, for the tests of the
// pictures.
#pragma once

#include <limits>
#include <string>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/tools/picture/plot/plot.h"

namespace coterie::picture {

struct TestPlot {
  std::string name;
  Plot plot;
};

// Measured points on a line of theory, the course's line beside them, and a height with a name.
inline Plot replicas_plot() {
  Plot plot;
  plot.title = "Four replicas are worse than three: a majority of four may lose only one";
  plot.x = {"replicas"};
  plot.y = {"availability", "%", false, 98};
  plot.curves = {{"measured",
                  Curve::Role::measured,
                  {{1, 99.02, 0.03},
                   {2, 98.03, 0.05},
                   {3, 99.969, 0.005},
                   {4, 99.942, 0.007},
                   {5, 99.9991, 0.001},
                   {6, 99.9982, 0.001},
                   {7, 99.99997, 0.0001}}},
                 {"theory",
                  Curve::Role::theory,
                  {{1, 99},
                   {2, 98.01},
                   {3, 99.9702},
                   {4, 99.9408},
                   {5, 99.9990},
                   {6, 99.9980},
                   {7, 99.99997}}},
                 {"the course: any replica will do",
                  Curve::Role::course,
                  {{1, 99}, {2, 99.99}, {3, 99.9999}, {7, 100}}}};
  plot.marks = {{99.9, "promised: 99.9 %", true}};
  return plot;
}

// Both axes over many decades.
inline Plot detector_plot() {
  Plot plot;
  plot.title = "A tenth of a second more patience, and mistakes become sixty times as rare";
  plot.x = {"timeout", "ms", true};
  plot.y = {"time between mistakes", "s", true};
  Curve measured{"fixed timeout", Curve::Role::measured};
  Curve theory{"fixed timeout", Curve::Role::theory};
  Curve phi{"phi accrual", Curve::Role::measured};
  for (int i = 0; i <= 12; ++i) {
    const double timeout = 20 * portable_pow(10, i / 6.0);
    const double apart = 0.8 * portable_pow(timeout / 20, 2.4);
    theory.points.push_back({timeout, apart, 0});
    if (i % 2 == 0) measured.points.push_back({timeout, apart * (1 + 0.1 * (i % 3)), apart / 9});
    if (i % 2 == 1) phi.points.push_back({timeout, apart * 9, apart});
  }
  plot.curves = {measured, theory, phi};
  return plot;
}

inline Plot bars_plot() {
  Plot plot;
  plot.title = "A far fifth replica costs nothing; a far leader costs every write";
  plot.x.names = {"leader in Frankfurt, all replicas in Europe", "a fifth replica in Sydney",
                  "leader in Sydney", "synchronous to all", "asynchronous"};
  plot.y = {"latency of a write", "ms"};
  plot.curves = {
      {"median",
       Curve::Role::measured,
       {{0, 14.2, 0.2}, {1, 14.4, 0.2}, {2, 281.7, 1.9}, {3, 284.1, 9}, {4, 0.4, 0.01}},
       Curve::Shape::bars},
      {"theory", Curve::Role::theory, {{0, 14.1}, {1, 14.1}, {2, 280}, {3, 302}, {4, 0.4}}}};
  return plot;
}

inline Plot two_bars_plot() {
  Plot plot;
  plot.title = "With one copy a fifth of the data is gone, with three hardly any";
  plot.x.names = {"1 copy", "3 copies", "5 copies"};
  plot.y = {"readable", "%"};
  plot.curves = {{"any copy",
                  Curve::Role::measured,
                  {{0, 80.1, 0.4}, {1, 99.21, 0.09}, {2, 99.97, 0.02}},
                  Curve::Shape::bars},
                 {"a majority",
                  Curve::Role::measured,
                  {{0, 80.1, 0.4}, {1, 89.5, 0.3}, {2, 94.3, 0.2}},
                  Curve::Shape::bars},
                 {"the course", Curve::Role::course, {{0, 100}, {1, 100}, {2, 100}}}};
  return plot;
}

// Beside a run: steps, and marks whose texts need more than one row.
inline Plot terms_plot() {
  Plot plot;
  plot.title = "Nobody leads for 1.2 s after the leader has died";
  plot.x = {"time", "s", false, 0, 10, {}, true};
  plot.y = {"replicas that follow a leader", "", false, 0};
  plot.curves = {{"of five",
                  Curve::Role::measured,
                  {{0, 0}, {0.31, 5}, {4.02, 0}, {5.23, 3}, {5.3, 4}, {7.5, 5}},
                  Curve::Shape::steps}};
  plot.marks = {{4.02, "the leader crashes", false},
                {5.23, "a new one is elected", false},
                {7.5, "the old one returns as a follower", false}};
  return plot;
}

inline Plot many_curves_plot() {
  Plot plot;
  plot.title = "Every policy has its load";
  plot.x = {"load", "%"};
  plot.y = {"mean time in the system", "ms", false, 0, 12};
  const char* names[] = {"random",    "round robin",     "two choices", "least loaded",
                         "join idle", "consistent hash", "power of 3"};
  for (int i = 0; i < 7; ++i) {
    Curve curve{names[i], i == 0 ? Curve::Role::theory : Curve::Role::other};
    for (int load = 10; load <= 90; load += 10) {
      curve.points.push_back({double(load), 1 + load / (100.0 - load) * (7 - i) / 7.0, 0});
    }
    plot.curves.push_back(std::move(curve));
  }
  return plot;
}

inline Plot tiny_plot() {
  Plot plot;
  plot.title = "Losing data takes two disks in the same hour";
  plot.x = {"copies"};
  plot.y = {"probability of loss in a year"};
  plot.curves = {
      {"", Curve::Role::measured, {{2, 8.1e-9, 4e-10}, {3, 2.2e-9, 2e-10}, {4, 1e-9, 1e-10}}}};
  return plot;
}

// So many points that they are a line, and nines that differ in the fourth decimal.
inline Plot dense_plot() {
  Plot plot;
  plot.title = "Repair keeps four nines, and nobody notices";
  plot.x = {"time", "s", false, {}, {}, {}, true};
  plot.y = {"availability", "%"};
  Random random(4);
  Curve curve{"measured", Curve::Role::measured};
  double value = 99.9990;
  for (int i = 0; i < 5000; ++i) {
    value += (99.9990 - value) * 0.01 + (random.unit() - 0.5) * 0.00004;
    curve.points.push_back({i * 1.5, value, 0.00005});
  }
  plot.curves = {curve, {"promised", Curve::Role::theory, {{0, 99.999}, {7498.5, 99.999}}}};
  return plot;
}

// Bars over numbers, with theory as a line over them.
inline Plot histogram_plot() {
  Plot plot;
  plot.title = "Most elections are over in the first round";
  plot.x = {"rounds"};
  plot.y = {"elections", "%"};
  Curve bars{"measured", Curve::Role::measured, {}, Curve::Shape::bars};
  Curve theory{"theory: geometric", Curve::Role::theory};
  double share = 65.6;
  for (int i = 1; i <= 8; ++i) {
    bars.points.push_back({double(i), share * (1 + 0.02 * (i % 3)), 2.0 / i});
    theory.points.push_back({double(i), share, 0});
    share *= 0.344;
  }
  plot.curves = {bars, theory};
  return plot;
}

// States over time: the height has names.
inline Plot states_plot() {
  Plot plot;
  plot.title = "Two candidates split the votes, and both try again";
  plot.x = {"time", "s", false, 0, 0.9, {}, true};
  plot.y.names = {"follower", "candidate", "leader"};
  plot.curves = {
      {"node 1", Curve::Role::measured, {{0, 0}, {0.160, 1}, {0.480, 2}}, Curve::Shape::steps},
      {"node 2", Curve::Role::measured, {{0, 0}, {0.163, 1}, {0.490, 0}}, Curve::Shape::steps}};
  return plot;
}

// What is no number, no name, or wants to be markup.
inline Plot hostile_plot() {
  constexpr double nan = std::numeric_limits<double>::quiet_NaN();
  constexpr double infinity = std::numeric_limits<double>::infinity();
  Plot plot;
  plot.title = "</svg><script>document.title='broken'</script>&amp; \x1b[31m\xff \"quoted\" 'too'";
  plot.x = {"<b>x</b>", "<i>"};
  plot.y.label =
      "a label that is so long that it cannot stand in one line, whatever the width of the "
      "picture may be";
  plot.y.unit = "\"";
  plot.y.logarithmic = true;
  plot.curves = {{"<img src=x onerror=alert(1)>",
                  Curve::Role::measured,
                  {{1, 1, nan}, {2, nan}, {nan, 3}, {4, infinity}, {5, -1}, {6, 7, 1}}},
                 {"<img src=y onerror=alert(2)>", Curve::Role::other, {{1, 3}, {6, 2}}}};
  plot.marks = {{3, "</text><a href='javascript:0'>", false}, {nan, "nowhere", false}};
  return plot;
}

inline std::vector<TestPlot> test_plots() {
  return {
      {"replicas", replicas_plot()}, {"detector", detector_plot()}, {"bars", bars_plot()},
      {"two-bars", two_bars_plot()}, {"terms", terms_plot()},       {"many", many_curves_plot()},
      {"tiny", tiny_plot()},         {"dense", dense_plot()},       {"histogram", histogram_plot()},
      {"states", states_plot()},     {"hostile", hostile_plot()}};
}

}  // namespace coterie::picture
