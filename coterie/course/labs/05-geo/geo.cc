// What does distance cost? Reading close by is quick; a write must reach a majority, wherever it
// is. The commits are those of the production Raft machines, with the speed of light between them.
#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "coterie/base/majority.h"
#include "coterie/base/random.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/05-geo/course.h"
#include "coterie/course/labs/05-geo/raft_commit.h"
#include "coterie/course/labs/05-geo/world.h"

namespace coterie::labs {

namespace {

using lab::Row;

constexpr double writes_a_second = 1000;

// As one would say it.
double to_tenths(double ms) { return std::round(10 * ms) / 10; }

struct Layout {
  size_t leader = 0;
  std::vector<size_t> replicas;  // the leader first, then by distance
  double detour = 1;

  Layout with(size_t count) const {
    Layout other = *this;
    other.replicas = nearest_first(leader);
    other.replicas.resize(count);
    return other;
  }
  double theory_ms() const {
    std::vector<double> followers;
    for (size_t i = 1; i < replicas.size(); ++i)
      followers.push_back(round_trip_ms(leader, replicas[i], detour));
    return commit_ms(std::move(followers)) + sync_ms;
  }
  double read_ms(size_t user) const {
    double least = round_trip_ms(user, leader, detour);
    for (const size_t replica : replicas)
      least = std::min(least, round_trip_ms(user, replica, detour));
    return least;
  }
  double write_ms(size_t user, double commit) const {
    return round_trip_ms(user, leader, detour) + commit;
  }
};

Layout layout_of(const lab::Settings& settings) {
  const Layout layout{city_of(settings.choice("leader")), {}, settings.real("detour")};
  return layout.with(settings.whole<size_t>("replicas"));
}

// Both ways of writing, and reading, for users everywhere.
picture::Plot users_plot(const Layout& layout, double commit) {
  picture::Plot plot;
  plot.title =
      fmt::format("With the leader in {}, waiting for a majority takes {:.0f} ms, from everywhere",
                  cities[layout.leader].title, commit);
  plot.x = {.label = "the user's city", .names = city_titles()};
  plot.y = {"until the answer", "ms"};
  picture::Curve waits{"a write that waits for a majority"}, goes_on{"one that does not"},
      reads{"a read from the nearest replica"};
  goes_on.role = reads.role = picture::Curve::Role::other;
  waits.shape = goes_on.shape = reads.shape = picture::Curve::Shape::bars;
  for (size_t city = 0; city < cities.size(); ++city) {
    const auto x = static_cast<double>(city);
    waits.points.push_back({x, std::round(layout.write_ms(city, commit))});
    goes_on.points.push_back({x, std::round(layout.write_ms(city, sync_ms))});
    reads.points.push_back({x, std::round(layout.read_ms(city))});
  }
  plot.curves = {std::move(waits), std::move(goes_on), std::move(reads)};
  return plot;
}

picture::Plot replicas_plot(const Layout& layout, uint64_t seed) {
  picture::Plot plot;
  plot.x = {"replicas, the nearest first"};
  plot.y = {"until a write is committed", "ms"};
  picture::Curve measured{"commit at the leader"};
  picture::Curve theory{
      measured.name, picture::Curve::Role::theory, {}, picture::Curve::Shape::steps};
  for (size_t count = 1; count <= cities.size(); ++count) {
    const Layout other = layout.with(count);
    measured.points.push_back(
        {static_cast<double>(count),
         measure_commit(other.replicas, layout.detour, seed, false, false).ms});
    theory.points.push_back({static_cast<double>(count), other.theory_ms()});
  }
  plot.title =
      fmt::format("A fifth replica costs nothing: {:.0f} ms with four, {:.0f} ms with five",
                  measured.points[3].y, measured.points[4].y);
  plot.curves = {std::move(theory), std::move(measured)};
  return plot;
}

lab::Table latency_table() {
  lab::Table table{
      "The course's table in ms, and the same on a round Earth",
      {"user", "one server", "the nearest of five", "round: one server", "round: nearest"}};
  const std::vector<Latency> flat = course_table(Earth::map), round = course_table(Earth::round);
  for (size_t i = 0; i < flat.size(); ++i) {
    table.lines.push_back({std::string(flat[i].user), fmt::format("{:.1f}", flat[i].central_ms),
                           fmt::format("{:.1f}", flat[i].nearest_ms),
                           fmt::format("{:.1f}", round[i].central_ms),
                           fmt::format("{:.1f}", round[i].nearest_ms)});
  }
  return table;
}

void add_course_rows(bool flat, std::vector<Row>& rows) {
  double worst = 0;
  const std::vector<Latency> ours = course_table(Earth::map), printed = printed_table();
  for (size_t i = 0; i < ours.size(); ++i) {
    worst = std::max({worst, std::fabs(ours[i].central_ms - printed[i].central_ms),
                      std::fabs(ours[i].nearest_ms - printed[i].nearest_ms)});
  }
  rows.push_back(example(lab::closed_form("the course's table, greatest deviation",
                                          std::round(100 * worst) / 100, 0, 0.05, "ms",
                                          "as its code prints it")));
  rows.push_back(lab::closed_form(
      "saved by being near, on a round Earth",
      to_tenths(average_saved_percent(course_table(flat ? Earth::map : Earth::round))), 73.6, 0.05,
      "%", "great circles"));
  rows.back().course = 75.1;
  // Tokyo and San Francisco: what the course gives is a cable's, and a slow one's.
  const double tokyo = round_trip_ms(Place{35.68, 139.69}, Place{37.77, -122.42}, 1);
  rows.push_back(example(lab::closed_form("Tokyo to California and back, at best", to_tenths(tokyo),
                                          82.7, 0.05, "ms", "8,272 km of fibre")));
  rows.back().course = 150;
}

// If all links were alike, exponential with mean 1: the k-th of m answers comes after 1/m + 1/(m-1)
// + ... (k terms).
// `nearest`: the first answer is enough.
Row alike_row(size_t replicas, bool nearest, uint64_t runs, uint64_t seed) {
  const size_t others = replicas - 1, needed = quorum::majority(replicas) - 1;
  double theory = 0;
  for (size_t i = 0; i < needed; ++i) theory += 1 / static_cast<double>(others - i);
  Random random(seed);
  lab::Sample sample;
  for (uint64_t run = 0; run < runs; ++run) {
    std::vector<double> answers;
    answers.reserve(others);
    for (size_t i = 0; i < others; ++i) answers.push_back(random.exponential(1));
    sample.add(nearest ? *std::min_element(answers.begin(), answers.end())
                       : commit_ms(std::move(answers)));
  }
  return simulated("if all links were alike: commit, in mean delays", sample, theory, "",
                   "order statistics of exponentials");
}

// The leader answers at once, and sends what it has as soon as the last batch is confirmed. Then it
// dies, at any moment between two batches: what came since the last one was only in its memory.
// `told_first`: it is believed that nothing is answered before another has it.
Row lost_row(double round_trip, bool told_first, uint64_t runs, uint64_t seed) {
  Random random(seed);
  lab::Sample lost;
  for (uint64_t run = 0; run < runs; ++run) {
    const double since_ms = round_trip * random.unit();
    double count = 0;
    for (double at_ms = random.exponential(1e3 / writes_a_second); at_ms < since_ms;
         at_ms += random.exponential(1e3 / writes_a_second))
      count += 1;
    lost.add(told_first ? 0 : count);
  }
  return simulated("sent on later: answered writes lost with the leader", lost,
                   round_trip / 2 * writes_a_second / 1e3, "writes",
                   "half a round trip of them, at 1,000/s");
}

Row near_ms(std::string name, double measured, double theory, std::string reference) {
  return lab::approximated(std::move(name), to_tenths(measured), to_tenths(theory), 0.11, "ms",
                           std::move(reference));
}

lab::Outcome run(const lab::Setup& setup) {
  const Layout layout = layout_of(setup.settings);
  const RaftCommit commit =
      measure_commit(layout.replicas, layout.detour, setup.seed, true, setup.story);
  // The course's belief: near is fast, for writes too.
  const bool near_is_enough = setup.breaks("nearest-writes");
  const double measured = near_is_enough ? layout.read_ms(layout.leader) : commit.ms;
  const double stale_ms = commit.stale_ms + commit.ms - measured;  // since the answer
  setup.at(0.3);

  lab::Outcome outcome;
  outcome.plots = {users_plot(layout, measured), replicas_plot(layout, setup.seed)};
  outcome.tables = {latency_table()};
  outcome.story = commit.story;

  const double nearest = round_trip_ms(layout.leader, layout.replicas[1], layout.detour);
  outcome.rows = {
      near_ms("a write waits for a majority, at the leader", measured, layout.theory_ms(),
              "the median replica's round trip, and a sync"),
      lost_row(nearest, near_is_enough, setup.runs, mix_seed(setup.seed, 2)),
      near_ms("answered: the farthest replica is still old for", stale_ms,
              round_trip_ms(layout.leader, layout.replicas.back(), layout.detour) / 2,
              "word of it takes one way"),
      alike_row(layout.replicas.size(), near_is_enough, setup.runs, mix_seed(setup.seed, 1))};
  add_course_rows(setup.breaks("flat-earth"), outcome.rows);

  outcome.finding = fmt::format(
      "With the leader in {} a write waits {:.0f} ms until a majority has it. If it does not wait, "
      "about {:.0f} acknowledged writes are lost when the leader dies.",
      cities[layout.leader].title, measured, outcome.rows[1].measured);
  const picture::Curve& commits = outcome.plots[1].curves[1];
  outcome.answers = {answer_from(outcome.rows[0]),
                     {fmt::format("{:.0f} ms with four, {:.0f} with five", commits.points[3].y,
                                  commits.points[4].y),
                      "the second nearest follower decides in both", 1},
                     {fmt::format("{:.0f} on average", outcome.rows[1].measured),
                      "what came since the last batch", 1}};
  return outcome;
}

}  // namespace

lab::Lab geo() {
  lab::Lab lab;
  lab.question = "What does distance cost, and who pays?";
  lab.summary = "replicas around the world: quick reads, and writes that wait for a majority";
  lab.texts = "Module 01, 3.4; BEGINNER, 2.4; Day 001; Smith, 2";
  lab.rows = {"R29", "R33", "R34"};
  std::vector<std::string> names = city_names();
  lab.parameters = {
      lab::choice("leader", "the city of the leader", names),
      lab::whole("replicas", "replicas, including the leader; they are in the cities nearest to it",
                 5, 2, 7),
      lab::real("detour", "how much longer cables are than great circles", "1.5", 1, 3)};
  lab.key = "leader";
  lab.stops = names;
  lab.questions = {
      {"Five replicas: the leader in New York, the others in California, London, Tokyo and Mumbai. "
       "How "
       "long until a write is committed?",
       "ms",
       {},
       "10 ms"},
      {"You have four replicas and add a fifth, farther away than all others. A write now takes",
       "",
       {"longer, by that distance", "just as long"}},
      {"The leader could acknowledge writes at once and replicate them later. At 1,000 writes a "
       "second, how many acknowledged writes are lost when it dies?",
       "",
       {"none", "some dozens", "all writes of the last second"}}};
  lab.breaks = {
      {"nearest-writes",
       "a write counts as done when the nearest replica has it: the course measures reads and "
       "draws conclusions about writes"},
      {"flat-earth",
       "distances are taken from a flat map, ten milliseconds a degree: the course's formula"}};
  lab.runs = 20'000;
  lab.runs_least = 1'000;
  lab.runs_most = 1'000'000;
  lab.run = run;
  return lab;
}

}  // namespace coterie::labs
