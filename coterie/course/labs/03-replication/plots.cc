// See plots.h.
#include "coterie/course/labs/03-replication/plots.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "coterie/base/random.h"

namespace coterie::labs {

using picture::Curve;

std::string percent(double share) {
  int digits = 1;
  for (double rest = 1000 * std::min(share, 1 - share); rest > 0 && rest < 1 && digits < 9;
       rest *= 10)
    digits += 1;
  std::string text = fmt::format("{:.{}f}", 100 * share, digits);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text + " %";
}

namespace {

constexpr double seconds_a_year = 8766 * 3600;

// The measured marks and the line of theory, of what is there or of what is missing.
void add_curves(picture::Plot& plot, const Copies& found, const std::string& name,
                lab::Share Placed::*measured, double PlacedTheory::*theory, bool missing) {
  Curve marks{name}, line{name, Curve::Role::theory};
  for (size_t copies = 1; copies < found.placed.size(); ++copies) {
    const double truth = found.theory[copies].*theory;
    const lab::Share& share = found.placed[copies].*measured;
    const auto shown = [&](double there) { return 100 * (missing ? 1 - there : there); };
    const auto x = static_cast<double>(copies);
    marks.points.push_back({x, shown(share.share()), 100 * share.standard_error(truth)});
    line.points.push_back({x, shown(truth)});
  }
  plot.curves.insert(plot.curves.end(), {line, marks});
}

}  // namespace

picture::Plot copies_plot(const Copies& found, size_t copies) {
  const size_t more = std::min(copies + 1, found.theory.size() - 1);
  const double here = found.theory[copies].writable, there = found.theory[more].writable;
  picture::Plot plot;
  plot.title = fmt::format("{} can be written {} of the time, {} {}{}", copies_text(copies),
                           percent(here), more, there < here ? "only " : "", percent(there));
  plot.x = {"copies of each item"};
  plot.y = {.label = "of the time", .unit = "%", .low = 0};
  add_curves(plot, found, "writable: a majority is up", &Placed::writable, &PlacedTheory::writable,
             false);
  add_curves(plot, found, "readable: one copy is up", &Placed::readable, &PlacedTheory::readable,
             false);
  Curve course{"the course: always there", Curve::Role::course};
  for (size_t i = 1; i < found.placed.size(); ++i)
    course.points.push_back({static_cast<double>(i), 100});
  plot.curves.push_back(std::move(course));
  return plot;
}

picture::Plot places_plot(const Copies& found, size_t copies) {
  const PlacedTheory& theory = found.theory[copies];
  picture::Plot plot;
  plot.title = fmt::format(
      "Of many items with {} some are missing {} of the time, or {}: where "
      "are the copies?",
      copies_text(copies), percent(1 - theory.scattered), percent(1 - theory.grouped));
  if (copies == 1) plot.title = "With one copy something is missing as soon as a machine is down";
  plot.x = {"copies of each item"};
  plot.y = {.label = "something is missing, of the time", .unit = "%", .low = 0};
  add_curves(plot, found, "on any machines", &Placed::scattered, &PlacedTheory::scattered, true);
  add_curves(plot, found, "on neighbours in a ring", &Placed::ringed, &PlacedTheory::ringed, true);
  add_curves(plot, found, "in fixed groups", &Placed::grouped, &PlacedTheory::grouped, true);
  return plot;
}

picture::Plot common_plot(const Group& group, uint64_t cycles, uint64_t seed) {
  constexpr std::array<double, 7> shares = {0.0001, 0.0003, 0.001, 0.003, 0.01, 0.03, 0.1};
  picture::Plot plot;
  plot.title =
      "With one failure in a hundred in common, five replicas are hardly better than three";
  plot.x = {"failures with a cause in common", "%"};
  plot.y = {"without a majority, in a year", "s"};
  plot.x.logarithmic = plot.y.logarithmic = true;
  for (const size_t copies : {1, 3, 5}) {
    const std::string name = copies == 1 ? "one machine" : fmt::format("{} replicas", copies);
    Curve marks{name}, line{name, Curve::Role::theory};
    for (const double common : shares) {
      const Group one{copies, copies / 2 + 1, group.failure_h, group.repair_h, common};
      const lab::Sample down =
          observe_outages(one, cycles, mix_seed(seed, copies * 100 + marks.points.size())).down;
      marks.points.push_back(
          {100 * common, seconds_a_year * down.mean(), seconds_a_year * down.standard_error()});
      const double machine_down = one.repair_h / (one.failure_h + one.repair_h);
      line.points.push_back({100 * common, seconds_a_year * expect_too_few(machine_down, common,
                                                                           copies, one.needed)});
    }
    plot.curves.insert(plot.curves.end(), {line, marks});
  }
  return plot;
}

std::string copies_text(size_t copies) {
  return fmt::format("{} {}", copies, copies == 1 ? "copy" : "copies");
}

}  // namespace coterie::labs
