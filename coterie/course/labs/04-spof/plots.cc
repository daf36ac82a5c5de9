// See plots.h.
#include "coterie/course/labs/04-spof/plots.h"

#include <algorithm>
#include <array>
#include <cmath>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"

namespace coterie::labs::failover {

using picture::Curve;
using Role = picture::Curve::Role;

std::string time_text(double ms) {
  if (ms >= 100) return fmt::format("{:.2g} s", ms / 1e3);
  return fmt::format("{:.2g} ms", ms);
}

namespace {

Curve steps(std::string name, Role role, std::vector<picture::PlotPoint> points) {
  return {std::move(name), role, std::move(points), Curve::Shape::steps};
}

picture::Plot service_plot(double death_s, double end_s, Curve measured) {
  picture::Plot plot;
  plot.x = {.label = "time", .unit = "s", .time = true};
  plot.y = {.label = "requests answered", .unit = "%", .low = 0};
  plot.curves = {steps("one server", Role::other, {{0, 100}, {death_s, 0}, {end_s, 0}}),
                 steps("the course's replicas", Role::course, {{0, 100}, {end_s, 100}}),
                 std::move(measured)};
  plot.marks = {{death_s, "the leader dies"}};
  return plot;
}

double seconds_at(Instant at) { return (at - Instant{}).seconds(); }

}  // namespace

picture::Plot dip_plot(const Told& told) {
  const double death = seconds_at(told.died), end = static_cast<double>(told.run.span.end_ns) / 1e9;
  const double noticed = death + told.outage.noticed.seconds();
  const double back = death + told.outage.lasted.seconds();
  picture::Plot plot = service_plot(
      death, end, steps("Raft", Role::measured, {{0, 100}, {death, 0}, {back, 100}, {end, 100}}));
  plot.title = fmt::format("In this run nobody answers for {}",
                           time_text(1e3 * told.outage.lasted.seconds()));
  plot.marks.push_back({noticed, "a replica notices"});
  plot.marks.push_back({back, "it leads"});
  return plot;
}

picture::Plot instant_plot(const RaftServiceOptions& options) {
  const double death = options.timeout.seconds(), end = 3 * death;
  picture::Plot plot =
      service_plot(death, end, steps("instant failover", Role::measured, {{0, 100}, {end, 100}}));
  plot.title = "With instant failover nobody notices; no system has it";
  return plot;
}

std::vector<lab::Event> events_of(const Told& told) {
  const double death = seconds_at(told.died);
  const auto node = static_cast<uint32_t>(told.candidate.value);
  return {
      {death, 0, "the leader dies, and nobody is told"},
      {death + told.outage.noticed.seconds(), node, "has waited long enough, and asks for votes"},
      {death + told.outage.lasted.seconds(), 0, "another leader can serve"}};
}

picture::Plot patience_plot(const RaftServiceOptions& options, uint64_t runs, uint64_t seed) {
  constexpr std::array<int64_t, 7> timeouts_ms = {50, 100, 200, 500, 1000, 2000, 5000};
  Curve lasted{"nobody answers"}, elected{"of this, the election"};
  Curve lasted_theory{lasted.name, Role::theory}, elected_theory{elected.name, Role::theory};
  for (const int64_t timeout : timeouts_ms) {
    RaftServiceOptions other = options;
    other.timeout = milliseconds(timeout);
    if (other.timeout < options.delay * 5) continue;
    lab::Sample lasted_ms, elected_ms;
    for (uint64_t run = 0; run < runs; ++run) {
      other.seed = mix_seed(mix_seed(seed, static_cast<uint64_t>(timeout)), run);
      const Outage outage = observe_outage(other);
      lasted_ms.add(1e3 * outage.lasted.seconds());
      elected_ms.add(1e3 * outage.elected().seconds());
    }
    const ExpectedOutage theory = expect_outage(other);
    const auto x = static_cast<double>(timeout);
    lasted.points.push_back(lab::point_of(x, lasted_ms));
    elected.points.push_back(lab::point_of(x, elected_ms));
    lasted_theory.points.push_back({x, 1e3 * theory.lasted_s()});
    elected_theory.points.push_back({x, 1e3 * theory.elected_s});
  }
  picture::Plot plot;
  plot.title = "The pause is patience: the election itself takes the same time always";
  plot.x = {"followers wait at least", "ms"};
  plot.y = {"after the leader's death", "ms"};
  plot.x.logarithmic = plot.y.logarithmic = true;
  plot.curves = {std::move(lasted_theory), std::move(elected_theory), std::move(lasted),
                 std::move(elected)};
  return plot;
}

picture::Network course_figure() {
  const Graph graph = course_graph();
  using Look = picture::Network::Look;
  constexpr size_t columns = 3;
  const WeakPoints weak = weak_points(graph);
  const auto is_weak = [](const auto& all, const auto& one) {
    return std::find(all.begin(), all.end(), one) != all.end() ? Look::weak : Look::usual;
  };
  picture::Network network;
  for (size_t i = 0; i < graph.nodes; ++i) {
    // The course's places: two rows of three, and the last in the middle below them.
    const bool last = i == 2 * columns;
    network.nodes.push_back(
        {std::to_string(i + 1), last ? 1 : i % columns, i / columns, is_weak(weak.nodes, i)});
  }
  for (const Line& line : graph.lines)
    network.lines.push_back({line.first, line.second, is_weak(weak.lines, line)});
  // Any of them would do; a line between neighbours can be drawn.
  const std::vector<Line> mending = cures(graph);
  const Line& cure = *std::find_if(mending.begin(), mending.end(), [&](const Line& line) {
    return network.nodes[line.first].row + 1 == network.nodes[line.second].row;
  });
  network.lines.push_back({cure.first, cure.second, Look::added});
  network.title = fmt::format("The course's figure: node {} is a single point of failure",
                              weak.nodes.front() + 1);
  network.notes = {
      fmt::format("Without it, or without its link to node {0}, node {0} is cut off. One more link "
                  "fixes both: from node {0} to node {1}, for example.",
                  weak.lines.front().second + 1, cure.first + 1)};
  return network;
}

}  // namespace coterie::labs::failover
