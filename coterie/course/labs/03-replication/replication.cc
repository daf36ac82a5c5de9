// How many copies are enough? What replicas do for reading, for writing and for not losing
// anything, by counting over random failures. The numbers of the course are those of its sections
// 3.2 (Module 01) and 2.2, 2.3 (BEGINNER).
#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/algorithms/quorum/chance.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/03-replication/plots.h"

namespace coterie::labs {

namespace {

using lab::Row;

constexpr double hours_a_year = 8766;
constexpr size_t copies_drawn = 9;
constexpr size_t most_claimed = 5;

Copies observe_copies(const lab::Setup& setup) {
  Copies found;
  found.failures = {setup.settings.real("down"), setup.settings.real("common")};
  found.machines = setup.settings.whole<size_t>("machines");
  const Counting counting = setup.breaks("any-machine") ? Counting::any_machine
                            : setup.breaks("half")      ? Counting::half
                            : setup.breaks("one-item")  ? Counting::one_item
                                                        : Counting::right;
  found.placed.resize(1);
  found.theory.resize(1);
  for (size_t copies = 1; copies <= std::min(copies_drawn, found.machines); ++copies) {
    setup.at(0.7 * static_cast<double>(copies) / copies_drawn);
    // Five are so rarely down together that few runs cannot tell it from never.
    const uint64_t runs = setup.runs * (copies == most_claimed ? 10 : 1);
    found.placed.push_back(observe(found.failures, found.machines, copies, counting, runs,
                                   mix_seed(setup.seed, copies)));
    found.theory.push_back(
        expect_placed(found.failures.down, found.failures.common, found.machines, copies));
  }
  return found;
}

std::string named(size_t copies, const char* what) { return copies_text(copies) + ", " + what; }

void add_copies(const Copies& found, size_t copies, std::vector<Row>& rows) {
  const char* readable =
      found.failures.common > 0 ? "1 - bd - (1-bd) a^r, Fleming 1975" : "1 - d^r";
  for (const size_t shown : {size_t{1}, size_t{3}, most_claimed}) {
    if (shown >= found.placed.size()) continue;
    rows.push_back(simulated(named(shown, "readable"), found.placed[shown].readable,
                             found.theory[shown].readable, readable));
    rows.back().course = 100;
  }
  const Placed& placed = found.placed[copies];
  const PlacedTheory& theory = found.theory[copies];
  rows.push_back(simulated(named(copies, "writable"), placed.writable, theory.writable,
                           "binomial, a majority up"));
  rows.push_back(simulated("every item readable, copies on any machines", placed.scattered,
                           theory.scattered, "binomial, fewer than r machines down"));
  rows.push_back(simulated("every item readable, copies on neighbours", placed.ringed,
                           theory.ringed, "no r neighbours down, Derman 1982"));
  rows.push_back(simulated("every item readable, copies in fixed groups", placed.grouped,
                           theory.grouped, "(1 - d^r)^(n/r), Cidon 2013"));
}

// The course's nines: three replicas, each up 99.9 % of the time. It says 99.999 %, so many seconds
// in a year; but how many of the three are needed?
constexpr double course_down_s = 315.6;
// The share of failures in common with which it would be right for two of three.
constexpr double course_common = 0.00706;

// What is planned for; the mistake counts a repair from when somebody begins with it.
Group as_it_is(const lab::Setup& setup, Group planned) {
  if (setup.breaks("late-repair")) planned.repair_h *= 2;
  return planned;
}

void add_nines(const lab::Setup& setup, std::vector<Row>& rows) {
  const auto add = [&](std::string name, const Group& group, double unit_s, std::string unit,
                       std::string reference) {
    const double in_a_year = hours_a_year * 3600 / unit_s;
    // Where one failure is an outage, only a second one within it makes a difference: that is rare.
    const uint64_t cycles = setup.runs * (group.needed == group.copies ? 20 : 1);
    const lab::Sample down =
        observe_outages(as_it_is(setup, group), cycles, mix_seed(setup.seed, rows.size())).down;
    const double machine_down = group.repair_h / (group.failure_h + group.repair_h);
    Row row = simulated(std::move(name), down,
                        expect_too_few(machine_down, group.common, group.copies, group.needed),
                        std::move(unit), std::move(reference));
    row.measured *= in_a_year, row.standard_error *= in_a_year, *row.predicted *= in_a_year;
    row.course = std::round(course_down_s / unit_s * 1e3) / 1e3;
    rows.push_back(std::move(row));
  };
  add("down in a year, 1 of 3 needed", {3, 1}, 1, "s", "u^3, each down u = 0.1 %");
  add("down in a year, 2 of 3 needed", {3, 2}, 1, "s", "3u^2 - 2u^3: 99.9997 %");
  add("down in a year, 3 of 3 needed", {3, 3}, 3600, "h", "1 - a^3: 99.70 %");
  add("down in a year, 2 of 3, 1 failure in 140 common", {3, 2, 999, 1, course_common}, 1, "s",
      "bu + 3((1-b)u)^2, Fleming 1975");
  rows.push_back(
      example(lab::closed_form("4 nodes of 99 %, 3 needed", 100 * quorum::majority_up(4, 0.99),
                               99.9408, 0.0001, "%", "less than 3 nodes: 99.9702 %")));
}

// 4 % of the disks fail in a year, each is replaced within a day on average.
constexpr Group disks{3, 1, hours_a_year / 0.04, 24, 0, true};

void add_repair(const lab::Setup& setup, std::vector<Row>& rows) {
  const Group group{3,
                    2,
                    setup.settings.duration("failure").seconds() / 3600,
                    setup.settings.duration("repair").seconds() / 3600,
                    0,
                    true};
  const double l = 1 / group.failure_h, m = 1 / group.repair_h;
  Row life =
      simulated("2 of 3 with repair: years to the first outage",
                observe_life(as_it_is(setup, group), std::max<uint64_t>(setup.runs / 20, 100),
                             mix_seed(setup.seed, 100)),
                (5 * l + m) / (6 * l * l), "", "(5l+m)/(6l^2), Trivedi 8.2");
  life.measured /= hours_a_year, life.standard_error /= hours_a_year;
  *life.predicted /= hours_a_year;
  rows.push_back(std::move(life));

  Row lost = simulated(
      "all 3 disks lost, in 10^9 years",
      observe_outages(as_it_is(setup, disks), setup.runs, mix_seed(setup.seed, 101)).hourly,
      1 / expect_life_h(disks), "", "near 6 l^3/m^2, Trivedi 8.2");
  const double scale = 1e9 * hours_a_year;
  lost.measured *= scale, lost.standard_error *= scale, *lost.predicted *= scale;
  lost.course = 1'000;
  rows.push_back(std::move(lost));
}

// "1 in 350 million"
std::string odds_text(double in_a_thousand_million) {
  return fmt::format("1 in {:.0f} million", std::round(1e3 / in_a_thousand_million / 10) * 10);
}

lab::Table course_table(const Copies& found, const lab::Outcome& outcome) {
  const auto nines = [](double down_s) { return percent(1 - down_s / hours_a_year / 3600); };
  const size_t three = 3;
  const Row& two = outcome.row("down in a year, 2 of 3 needed");
  const Row& lost = outcome.row("all 3 disks lost, in 10^9 years");
  return {"Three numbers of the course",
          {"", "it says", "right", "measured", "its mistake"},
          {{"readable, with 3 copies", "100 %", percent(found.theory[three].readable),
            percent(found.placed[three].readable.share()), "counts machines without a copy"},
           {"up, with 3 replicas of 99.9 %", "99.999 %", nines(*two.predicted), nines(two.measured),
            "follows from no model"},
           {"lost in a year, 3 disks", "1 in 1 million", odds_text(*lost.predicted),
            odds_text(lost.measured), "(1 %)^3, and no repair"}}};
}

lab::Outcome run(const lab::Setup& setup) {
  const Copies found = observe_copies(setup);
  const auto copies = setup.settings.whole<size_t>("copies");
  lab::Outcome outcome;
  add_copies(found, copies, outcome.rows);
  add_nines(setup, outcome.rows);
  add_repair(setup, outcome.rows);
  const Group group{3, 2, setup.settings.duration("failure").seconds() / 3600,
                    setup.settings.duration("repair").seconds() / 3600};
  outcome.plots = {copies_plot(found, copies), places_plot(found, copies),
                   common_plot(group, std::max<uint64_t>(setup.runs / 10, 200), setup.seed)};
  outcome.tables = {course_table(found, outcome)};

  outcome.finding = fmt::format(
      "With machines down {} of the time, {} can be read {} of the time and written {}. The "
      "course finds 100 % for any number: it never asks where the copies are.",
      percent(found.failures.down), copies_text(copies),
      percent(found.placed[copies].readable.share()),
      percent(found.placed[copies].writable.share()));
  const size_t four = std::min<size_t>(4, found.theory.size() - 1);
  const auto four_and_three = [&](double with_4, double with_3) {
    return fmt::format("{} with 4, {} with 3", percent(with_4), percent(with_3));
  };
  outcome.answers = {
      answer_from(outcome.row(named(copies, "writable"))),
      {four_and_three(found.placed[four].writable.share(), found.placed[3].writable.share()),
       four_and_three(found.theory[four].writable, found.theory[3].writable),
       found.theory[four].writable < found.theory[3].writable ? 0 : 1},
      {outcome.tables[0].lines[2][3], outcome.tables[0].lines[2][2], 2}};
  return outcome;
}

std::string refuse(const lab::Settings& settings) {
  if (settings.whole("copies") <= settings.whole("machines")) return "";
  return fmt::format("{} copies need at least as many machines: set machines too",
                     settings.whole("copies"));
}

}  // namespace

lab::Lab replication() {
  lab::Lab lab;
  lab.version = 2;
  lab.question = "How many copies are enough?";
  lab.summary = "copies of data against machines that fail: reading, writing, losing nothing";
  lab.texts = "Module 01, 3.2; BEGINNER, 2.2 and 2.3";
  lab.rows = {"R8", "R13", "R14"};
  lab.parameters = {
      lab::whole("copies", "machines that hold each item", 3, 1, 9),
      lab::whole("machines", "machines in the whole system", 10, 3, 100),
      lab::real("down", "the probability that a machine is down", "0.2", 0.01, 0.6),
      lab::real("common", "the share of failures that take down all machines at once", "0", 0, 0.5),
      lab::duration("failure", "mean time until a machine fails (with repair)", "1000h", "100h",
                    "10000h"),
      lab::duration("repair", "mean time until a failed machine is replaced", "1h", "30m", "100h")};
  lab.key = "down";
  lab.stops = {"0.01", "0.05", "0.1", "0.2", "0.3", "0.4", "0.5", "0.6"};
  lab.questions = {
      {"Each machine is down 20 % of the time. How often can an item with 3 copies be written, "
       "when "
       "a majority of them must be up?",
       "%",
       {},
       "100 %"},
      {"And with 4 copies instead of 3?", "", {"less often", "more often"}, "more often"},
      {"4 % of all disks fail in a year, each is replaced within a day. How likely is it that all "
       "three copies are lost in a year?",
       "",
       {"1 in 16,000", "1 in a million", "1 in 350 million"},
       "1 in a million"}};
  lab.breaks = {
      {"any-machine",
       "data counts as readable while any machine is up, whether it has a copy or not: the "
       "course's check_data_availability()"},
      {"half", "half of the copies count as a majority, although two halves share no machine"},
      {"one-item",
       "the probability that one item is readable is used as the probability that all items are"},
      {"late-repair",
       "the repair time is counted from the start of the repair, although the machine was down "
       "just as long before that"}};
  lab.runs = 20'000;
  lab.runs_least = 1'000;
  lab.runs_most = 10'000'000;
  lab.run = run;
  lab.refuse = refuse;
  return lab;
}

}  // namespace coterie::labs
