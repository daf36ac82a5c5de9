// See plots.h.
#include "coterie/course/labs/06-cap/plots.h"

#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/06-cap/theory.h"

namespace coterie::labs::split {

using picture::Curve;

namespace {

// Of both sides' answers, those that are not the newest: each changed key is old on one side.
double old_answers(double differ, uint64_t keys) {
  return 100 * differ / (2 * static_cast<double>(keys));
}

// As far as the lab's slider goes: the pictures of all its stops have the same axis.
constexpr uint64_t most_drawn = 5'000;

// Places for a smooth line from 1 on.
std::vector<uint64_t> places() {
  std::vector<uint64_t> places;
  for (uint64_t at = 1; at < most_drawn; at = std::max(at + 1, at * 6 / 5)) places.push_back(at);
  places.push_back(most_drawn);
  return places;
}

}  // namespace

picture::Plot answers_plot(const Drawn& drawn) {
  const double old = old_answers(static_cast<double>(drawn.moments.back().differ), drawn.keys);
  picture::Plot plot;
  plot.title = fmt::format(
      "Cut off, the consistent store answers {}; the available one answers {} % wrongly",
      drawn.answered_alone == 0 ? "nothing" : "all the same", lab::number_text(old, 10));
  plot.x = {.label = "writes on each side since the cut", .logarithmic = true};
  plot.y = {.label = "answers that are right", .unit = "%", .low = 0, .high = 100};
  const auto level = [](std::string name, double share) {
    return Curve{std::move(name),
                 Curve::Role::other,
                 {{1, 100 * share}, {most_drawn, 100 * share}},
                 Curve::Shape::line};
  };
  Curve theory{"available: everywhere", Curve::Role::theory};
  for (const uint64_t at : places()) {
    theory.points.push_back(
        {static_cast<double>(at), 100 - old_answers(changed(drawn.keys, 2 * at).mean, drawn.keys)});
  }
  Curve measured{theory.name};
  for (const Apart& moment : drawn.moments) {
    const double error = std::sqrt(std::max(changed(drawn.keys, 2 * moment.writes).variance, 0.0));
    measured.points.push_back({static_cast<double>(moment.writes),
                               100 - old_answers(static_cast<double>(moment.differ), drawn.keys),
                               old_answers(error, drawn.keys)});
  }
  plot.curves = {std::move(theory), std::move(measured),
                 level("consistent: where the majority is", drawn.answered_others),
                 level("consistent: where it is not", drawn.answered_alone)};
  plot.marks = {{static_cast<double>(drawn.writes), "the cut ends"}};
  return plot;
}

picture::Plot lost_plot(const Drawn& drawn) {
  const auto lost = [&drawn](uint64_t writes) { return changed_on_both(drawn.keys, writes).mean; };
  picture::Plot plot;
  plot.title = fmt::format("Twice as long a cut refuses twice as much, and loses {} times as much",
                           lab::number_text(lost(2 * drawn.writes) / lost(drawn.writes), 1));
  plot.x = {"writes on each side while the cut lasts"};
  plot.y = {"writes"};
  plot.x.logarithmic = plot.y.logarithmic = true;
  plot.y.low = 1;
  Curve refused{"refused by the consistent store, and the client knows", Curve::Role::other};
  refused.shape = Curve::Shape::line;
  refused.points = {{1, 1}, {most_drawn, most_drawn}};
  Curve theory{"confirmed by the available one, and lost", Curve::Role::theory};
  for (const uint64_t at : places()) {
    if (lost(at) >= 1) theory.points.push_back({static_cast<double>(at), lost(at)});
  }
  Curve measured{theory.name};
  for (const Apart& moment : drawn.moments) {
    if (moment.conflict == 0) continue;
    const double error = std::sqrt(changed_on_both(drawn.keys, moment.writes).variance);
    const auto conflict = static_cast<double>(moment.conflict);
    measured.points.push_back(
        {static_cast<double>(moment.writes), conflict, std::min(error, conflict / 2 - 0.1)});
  }
  plot.curves = {std::move(refused), std::move(theory), std::move(measured)};
  plot.marks = {{static_cast<double>(drawn.writes), "the cut ends"}};
  return plot;
}

picture::Plot halves_plot(const std::vector<size_t>& refused) {
  picture::Plot plot;
  const auto share = [&refused](size_t replicas) {
    return lab::number_text(
        100 * static_cast<double>(refused[replicas - 2]) / static_cast<double>(replicas), 10);
  };
  plot.title = fmt::format("Three replicas refuse {} % when they are cut in the middle, four {} %",
                           share(3), share(4));
  plot.x = {"replicas, cut in the middle"};
  plot.y = {.label = "refused by the consistent store", .unit = "%", .low = 0};
  Curve measured{"of requests to any replica"}, theory{measured.name, Curve::Role::theory};
  for (size_t i = 0; i < refused.size(); ++i) {
    const size_t replicas = i + 2;
    const auto all = static_cast<double>(replicas);
    measured.points.push_back({all, 100 * static_cast<double>(refused[i]) / all});
    const size_t silenced = replicas % 2 == 0 ? replicas : replicas / 2;
    theory.points.push_back({all, 100 * static_cast<double>(silenced) / all});
  }
  plot.curves = {std::move(theory), std::move(measured)};
  return plot;
}

}  // namespace coterie::labs::split
