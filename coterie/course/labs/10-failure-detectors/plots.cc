// See plots.h.
#include "coterie/course/labs/10-failure-detectors/plots.h"

#include <algorithm>
#include <cmath>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/course/algorithms/detect/theory.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/10-failure-detectors/promise.h"
#include "coterie/course/labs/10-failure-detectors/time_text.h"

namespace coterie::labs {

using detect::Detector;
using picture::Curve;
using picture::Plot;

namespace {

constexpr Duration slowest = milliseconds(5'200);  // timeout that is drawn
constexpr double hits_drawn = 10;                  // fewer say too little

picture::PlotPoint point_of(const Judged& judged) {
  return {judged.detection_s.mean(), heartbeats_a_day * judged.stretches.mean(),
          heartbeats_a_day * judged.stretches.standard_error()};
}

Curve curve_of(std::string name, const std::vector<Detector>& detectors,
               const Heartbeats& heartbeats) {
  Curve curve{.name = std::move(name), .shape = Curve::Shape::points};
  for (const Detector& detector : detectors) {
    const Judged judged = judge(heartbeats, detector);
    if (static_cast<double>(judged.false_alarms.hits) >= hits_drawn)
      curve.points.push_back(point_of(judged));
  }
  return curve;
}

Curve phi_curve(std::string name, const Surprises& mistakes) {
  Curve curve{std::move(name)};
  for (size_t i = 0; i < phis.size(); ++i) {
    if (static_cast<double>(mistakes.at(i).hits) >= hits_drawn)
      curve.points.push_back(lab::point_of(phis.at(i), mistakes.at(i)));
  }
  return curve;
}

}  // namespace

std::string often(const Judged& judged) {
  const double hours = static_cast<double>(judged.false_alarms.count) / heartbeats_an_hour;
  if (judged.false_alarms.hits == 0)
    return fmt::format("not once in {} hours", lab::number_text(std::round(hours)));
  return often(heartbeats_a_day * judged.false_alarms.share());
}

double Conditions::false_alarms_a_day(Duration any) const {
  return heartbeats_a_day * detect::timeout_false_alarms(interval, any, loss, mean_delay);
}

Plot trade_plot(const Conditions& conditions, const Heartbeats& heartbeats) {
  const Duration more = conditions.timeout + milliseconds(100);
  Plot plot;
  plot.title = fmt::format(
      "A timeout of {} accuses the living {}, one of {} {}", in_seconds(conditions.timeout),
      often(judge(heartbeats, Detector(detect::FixedTimeout{conditions.timeout}))),
      in_seconds(more), often(judge(heartbeats, Detector(detect::FixedTimeout{more}))));
  plot.x = {"until a crash is found, on average", "s"};
  plot.y = {.label = "false alarms", .unit = "a day", .logarithmic = true};

  Curve theory{"a timeout", Curve::Role::theory};
  for (Duration wait = interval; wait <= slowest; wait = wait + milliseconds(25)) {
    theory.points.push_back(
        {detect::timeout_detection_s(interval, wait, conditions.loss, conditions.mean_delay),
         conditions.false_alarms_a_day(wait)});
  }
  plot.curves.push_back(std::move(theory));

  std::vector<Detector> timeouts, missed, fresh, accrual;
  for (uint32_t beats = 1; beats <= 5; ++beats) {
    timeouts.emplace_back(detect::FixedTimeout{interval * beats});
    timeouts.emplace_back(detect::FixedTimeout{interval * beats + milliseconds(200)});
    missed.emplace_back(detect::MissedHeartbeats{interval, beats});
    detect::NfdS points;
    points.interval = interval;
    points.delta = interval * (beats - 1) + milliseconds(800);
    fresh.emplace_back(points);
  }
  for (const double phi : {1, 2, 4, 8, 12, 16}) {
    detect::PhiAccrual::Options options;
    options.threshold = phi;
    accrual.emplace_back(detect::PhiAccrual(options));
  }
  plot.curves.push_back(curve_of("a timeout", timeouts, heartbeats));
  plot.curves.push_back(curve_of("missed heartbeats, 1 to 5", missed, heartbeats));
  plot.curves.push_back(curve_of("freshness points (NFD-S)", fresh, heartbeats));
  plot.curves.push_back(curve_of("phi accrual, 1 to 16", accrual, heartbeats));
  plot.marks.push_back({detect::timeout_detection_s(interval, conditions.timeout, conditions.loss,
                                                    conditions.mean_delay),
                        "timeout " + in_seconds(conditions.timeout)});
  return plot;
}

Plot promise_plot(const Conditions& conditions, const Heartbeats& normal, const Heartbeats& heavy,
                  const Heartbeats& heartbeats) {
  const Surprises kept = surprises(normal), broken = surprises(heavy);
  Plot plot;
  plot.title = fmt::format(
      "phi 8 promises one mistake in 100 million heartbeats; a heavy tail makes it one in {}",
      lab::number_text(std::round(1 / broken.back().share())));
  plot.x = {"phi at which the peer is suspected"};
  plot.y = {.label = "mistakes, of all heartbeats", .unit = "%", .logarithmic = true};
  Curve promise{"the promise: 10^-phi", Curve::Role::theory};
  for (const int phi : phis)
    promise.points.push_back({static_cast<double>(phi), 100 * promised(phi)});
  plot.curves.push_back(std::move(promise));
  plot.curves.push_back(phi_curve("waits are normally distributed", kept));
  plot.curves.push_back(phi_curve("delays have a heavy tail (Pareto)", broken));
  plot.curves.push_back(
      phi_curve(fmt::format("{} % are lost", lab::number_text(100 * conditions.loss)),
                surprises(heartbeats)));
  return plot;
}

Plot cost_plot(const Group& group, uint64_t effort, uint64_t seed) {
  Plot plot;
  Curve swim{"SWIM"}, all{"heartbeats to everybody"};
  Curve swim_theory{swim.name, Curve::Role::theory}, all_theory{all.name, Curve::Role::theory};
  Group sized = group;
  for (const uint64_t members : {10, 30, 100, 300, 1'000}) {
    sized.members = members;
    const auto x = static_cast<double>(members);
    const lab::Moments cost = expected_cost(sized);
    swim_theory.points.push_back({x, cost.mean});
    all_theory.points.push_back({x, x - 1});
    // Everybody knows everybody, so that a group costs the square of its size.
    if (members * members <= 3 * effort) {
      const Probing probing =
          probe(sized, std::max<uint64_t>(1'000 / members, 4), mix_seed(seed, members));
      swim.points.push_back({x, probing.messages, std::sqrt(cost.variance / probing.probes)});
    }
    if (members * members <= effort / 4)
      all.points.push_back({x, heartbeats_of_member(members, 2)});
  }
  plot.title = fmt::format(
      "Among 1,000 members SWIM costs each {} messages a second, heartbeats to everybody 999",
      lab::number_text(std::round(10 * swim_theory.points.back().y) / 10));
  plot.x = {"members"};
  plot.y = {"messages of each", "a second"};
  plot.x.logarithmic = plot.y.logarithmic = true;
  plot.curves = {std::move(all_theory), std::move(all), std::move(swim_theory), std::move(swim)};
  return plot;
}

}  // namespace coterie::labs
