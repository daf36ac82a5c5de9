// See plots.h.
#include "coterie/course/labs/11-elections/plots.h"

#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/11-elections/bully_run.h"
#include "coterie/course/labs/11-elections/first_vote.h"
#include "coterie/course/labs/11-elections/vote_run.h"

namespace coterie::labs {

using picture::Curve;

namespace {

constexpr double percent = 100, ms_a_second = 1e3;
constexpr double paper_patience_ms = ms_a_second * paper_patience.ns / 1e9;

Curve curve_of(std::string name, const std::vector<double>& outages) {
  Curve curve{.name = std::move(name), .shape = Curve::Shape::line};
  for (const double ms : {50, 75, 100, 125, 150, 175, 200, 250, 300, 400, 500, 700, 1000, 1500,
                          2000, 3000, 5000, 7000, 9900})
    curve.points.push_back({ms, share_within(outages, ms)});
  return curve;
}

}  // namespace

double share_within(const std::vector<double>& sorted, double ms) {
  const auto end = std::upper_bound(sorted.begin(), sorted.end(), ms);
  return percent * static_cast<double>(end - sorted.begin()) / static_cast<double>(sorted.size());
}

double median_of(const std::vector<double>& sorted) { return sorted[sorted.size() / 2]; }

picture::Plot outages_plot(const Outages& outages, size_t nodes, Duration spread) {
  const std::string by = lab::spoken(spread);
  const double median = median_of(outages.chosen);
  picture::Plot plot;
  plot.title = fmt::format(
      "{} nodes, waits that differ by up to {}: half have a leader {:.0f} ms after the death",
      nodes, by, median);
  if (!std::isfinite(median))
    plot.title = fmt::format(
        "{} nodes, waits that differ by up to {}: {:.0f} % have no leader in ten seconds", nodes,
        by, percent - share_within(outages.chosen, paper_patience_ms));
  if (spread.ns == 0)
    plot.title = fmt::format("{} nodes that all wait the same time: nobody is ever elected", nodes);
  plot.x = {.label = "after the leader's death", .unit = "ms", .logarithmic = true};
  plot.y = {"have a leader again", "%"};
  plot.curves = {curve_of(fmt::format("waits differ by up to {}", by), outages.chosen)};
  if (spread.ns != 0) plot.curves.push_back(curve_of("all wait the same", outages.same));
  if (spread != milliseconds(5)) plot.curves.push_back(curve_of("by up to 5 ms", outages.five));
  plot.curves.push_back(curve_of("this server, all wait the same", outages.server_same));
  for (size_t i = 1; i < plot.curves.size(); ++i) plot.curves[i].role = Curve::Role::other;
  return plot;
}

picture::Plot splits_plot(const SplitVotes& measured, Duration spread) {
  picture::Plot plot;
  plot.title = fmt::format("Waits that differ by up to {}: {:.0f} % of first votes elect nobody",
                           lab::spoken(spread), percent * splits(measured.nodes, spread));
  plot.x = {.label = "waits differ by up to", .unit = "ms", .logarithmic = true};
  plot.y = {.label = "of first votes", .unit = "%", .low = 0};
  Curve split{"nobody is elected"}, rivalled{"more than one stands"};
  for (const SplitVotes::Point& point : measured.points) {
    const double at = ms_a_second * point.spread.seconds();
    split.points.push_back(lab::point_of(at, point.split, splits(measured.nodes, point.spread)));
    rivalled.points.push_back(
        lab::point_of(at, point.rivalled, 1 - stands_alone(measured.nodes, point.spread)));
  }
  Curve split_theory{split.name, Curve::Role::theory},
      rivalled_theory{rivalled.name, Curve::Role::theory};
  for (int64_t ms = 10; ms <= 1'000; ms += 1 + ms / 10) {
    const auto at = static_cast<double>(ms);
    split_theory.points.push_back({at, percent * splits(measured.nodes, milliseconds(ms))});
    rivalled_theory.points.push_back(
        {at, percent * (1 - stands_alone(measured.nodes, milliseconds(ms)))});
  }
  plot.curves = {std::move(split_theory), std::move(split), std::move(rivalled_theory),
                 std::move(rivalled)};
  return plot;
}

picture::Plot cut_plot(const UnderCut& bully, const UnderCut& raft) {
  picture::Plot plot;
  plot.title = "Cut in two, the bully has two leaders; Raft has none, for nobody has a majority";
  if (raft.when_healed == 1) {
    // The old one does not know yet, and can do nothing without a majority.
    const auto resigns =
        std::find_if(raft.changes.rbegin(), raft.changes.rend(),
                     [](const UnderCut::Change& change) { return change.leaders != 1; });
    const double until = resigns == raft.changes.rend() ? 0 : std::prev(resigns)->at_s;
    plot.title = fmt::format(
        "Cut in two, the bully has two leaders to the end; Raft's old one resigns after {:.0f} ms",
        ms_a_second * (until - cut_at.seconds()));
  }
  plot.x = {"time", "s"};
  plot.y = {.label = "nodes that say they lead", .low = 0, .high = 3};
  const auto steps = [](std::string name, const UnderCut& run) {
    Curve curve{.name = std::move(name), .shape = Curve::Shape::steps};
    for (const UnderCut::Change& change : run.changes)
      curve.points.push_back({change.at_s, static_cast<double>(change.leaders)});
    curve.points.push_back({cut_end.seconds(), curve.points.back().y});
    return curve;
  };
  plot.curves = {steps("the bully", bully), steps("Raft", raft)};
  plot.marks = {{cut_at.seconds(), "the cut"}, {cut_heals_at.seconds(), "it heals"}};
  return plot;
}

picture::Plot messages_plot() {
  picture::Plot plot;
  plot.title = "Ten nodes need 89 messages to elect by strength, when the weakest asks first";
  plot.x = {"nodes"};
  plot.y = {"messages of one election"};
  for (const Notices who : {Notices::lowest, Notices::second_highest}) {
    const bool worst = who == Notices::lowest;
    Curve measured{worst ? "the lowest notices" : "the second highest notices"};
    Curve theory{measured.name, Curve::Role::theory};
    for (size_t nodes = 3; nodes <= 12; ++nodes) {
      const auto n = static_cast<double>(nodes);
      measured.points.push_back({n, static_cast<double>(bully_messages(nodes, who))});
      theory.points.push_back({n, worst ? n * n - n - 1 : n - 2});
    }
    plot.curves.insert(plot.curves.end(), {theory, measured});
  }
  return plot;
}

}  // namespace coterie::labs
