// Is a sum still the same when processes share it? The course's is not even close (Module 01, 3.3),
// and with the right parts its last digits depend on how many processes there are and on which
// answers first.
#include <algorithm>
#include <cmath>
#include <set>

#include <fmt/format.h>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/quantity.h"
#include "coterie/course/labs/25-parallel-sum/pool.h"
#include "coterie/course/labs/25-parallel-sum/real.h"
#include "coterie/course/labs/25-parallel-sum/sum.h"
#include "coterie/course/labs/25-parallel-sum/theory.h"

namespace coterie::labs {

namespace summing {

namespace {

using picture::Curve;

constexpr size_t processes_max = 16;

struct Given {
  uint64_t terms = 0;
  Split how = Split::whole;
  Pool pool;

  double expected() const { return expected_sum(static_cast<double>(terms)); }
};

Given given_by(const lab::Setup& setup) {
  const lab::Settings& settings = setup.settings;
  Given given;
  given.terms = settings.whole<uint64_t>("terms");
  if (setup.breaks("same-range")) given.how = Split::same_range;
  if (setup.breaks("no-remainder")) given.how = Split::no_remainder;
  given.pool = {settings.whole<size_t>("processes"), settings.whole<size_t>("cores"),
                settings.duration("start"), settings.duration("work"), setup.breaks("one-lock")};
  return given;
}

std::vector<Sum> parts_of(uint64_t terms, size_t processes, Split how) {
  const std::vector<Range> ranges = split(terms, processes, how);
  std::vector<Sum> parts(processes);
  std::transform(ranges.begin(), ranges.end(), parts.begin(), sum_of_roots);
  return parts;
}

// The total as the parent adds one part after the other, in percent of the true sum.
std::vector<picture::PlotPoint> running_total(const Given& given, Split how) {
  std::vector<picture::PlotPoint> points = {{0, 0}};
  for (const Sum& part : parts_of(given.terms, given.pool.processes, how))
    points.push_back(
        {points.back().x + 1, points.back().y + 100 * part.rounded / given.expected()});
  return points;
}

// Returns what the course's program finds, in percent.
double add_totals(const Given& given, lab::Outcome& outcome) {
  const auto terms = static_cast<double>(given.terms),
             processes = static_cast<double>(given.pool.processes);
  const Curve ours{"a range for each", Curve::Role::measured, running_total(given, given.how)};
  const Curve course{"the course's parts", Curve::Role::measured,
                     running_total(given, Split::same_range)};
  const double found = course.points.back().y;
  const double expected =
      100 * processes * expected_sum(std::floor(terms / processes)) / given.expected();
  Curve theory{ours.name, Curve::Role::theory, {{0, 0}}};
  for (int step = 1; step <= 32; ++step)
    theory.points.push_back(
        {processes * step / 32, 100 * expected_sum(terms * step / 32) / given.expected()});
  outcome.plots.push_back(
      {fmt::format("With {} processes the course's program finds {:.1f} % of the sum",
                   given.pool.processes, found),
       {"parts added"},
       {"of the true sum", "%", false, 0},
       {theory, ours, {course.name, Curve::Role::theory, {{0, 0}, {processes, expected}}}, course},
       {}});
  const double tolerance = 100 * rounding_bound(terms);
  outcome.rows.push_back(lab::approximated("the parts add up to", ours.points.back().y, 100,
                                           tolerance, "%", "Euler-Maclaurin"));
  outcome.rows.push_back(example(lab::approximated("the course's parts add up to", found, expected,
                                                   tolerance, "%", "about 1 / sqrt(p)")));
  outcome.rows.back().course = 100;
  outcome.answers.push_back(answer_from(outcome.rows.back()));
  return found;
}

// Returns how many different sums 1 to 8 processes find with doubles.
size_t add_digits(const lab::Setup& setup, const Given& given, lab::Outcome& outcome) {
  lab::Table table{"The same sum by 1 to 8 processes",
                   {"processes", "the course's", "added as doubles", "added exactly"}};
  std::set<double> rounded, exact;
  uint64_t missing = 0;
  for (size_t processes = 1; processes <= 8; ++processes) {
    const std::vector<Sum> parts = parts_of(given.terms, processes, given.how);
    const Sum total = total_of(parts);
    ExactSum of_doubles;
    for (const Sum& part : parts) of_doubles.add(part.rounded);
    const double result = (setup.breaks("rounded-parts") ? of_doubles : total.exact).value();
    rounded.insert(total.rounded);
    exact.insert(result);
    missing += given.terms - total.terms;
    table.lines.push_back(
        {std::to_string(processes),
         fmt::format("{:.0f}",
                     total_of(parts_of(given.terms, processes, Split::same_range)).rounded),
         fmt::format("{:#.17g}", total.rounded), fmt::format("{:#.17g}", result)});
  }
  outcome.tables.push_back(std::move(table));
  outcome.rows.push_back(lab::counted("1 to 8 processes: terms left out", missing, 0, "",
                                      "the remainder is shared out"));
  outcome.rows.push_back(lab::told("... different sums, as doubles",
                                   static_cast<double>(rounded.size()), 0, "",
                                   "each addition rounds"));
  outcome.rows.push_back(lab::counted("... different sums, added exactly", exact.size(), 1, "",
                                      "integers are associative"));
  outcome.answers.push_back({std::to_string(rounded.size()), "", {}});
  return rounded.size();
}

// The same program again and again: only the scheduler differs.
void add_orders(const lab::Setup& setup, const Given& given, lab::Outcome& outcome) {
  const std::vector<Sum> parts = parts_of(given.terms, given.pool.processes, given.how);
  const auto added = [&](const std::vector<size_t>& order) {
    double total = 0;
    for (const size_t process : order) total += parts[process].rounded;
    return total;
  };
  const bool sorts = !setup.breaks("arrival-order");
  const double in_order = total_of(parts).rounded;
  Random random(setup.seed);
  lab::Share as_they_come, by_number;
  for (uint64_t i = 0; i < setup.runs; ++i) {
    std::vector<size_t> order = schedule(given.pool, random).arrivals;
    as_they_come.add(added(order) != in_order);
    if (sorts) std::sort(order.begin(), order.end());
    by_number.add(added(order) != in_order);
  }
  outcome.rows.push_back(lab::told(
      "runs with another sum: parts as they come", 100 * as_they_come.share(),
      100 * as_they_come.standard_error(as_they_come.share()), "%", "the scheduler decides"));
  outcome.rows.push_back(
      lab::counted("... parts by their numbers", by_number.hits, 0, "runs", "the same additions"));
}

void add_speedup(const lab::Setup& setup, const Given& given, lab::Outcome& outcome) {
  Random random(setup.seed);
  const double alone_s = given.pool.work.seconds();
  Curve measured{"the pool"}, theory{measured.name, Curve::Role::theory};
  picture::PlotPoint best;
  Pool pool = given.pool;
  for (pool.processes = 1; pool.processes <= processes_max; ++pool.processes) {
    const double processes = static_cast<double>(pool.processes),
                 took_s = schedule(pool, random).seconds();
    measured.points.push_back({processes, alone_s / took_s});
    theory.points.push_back({processes, alone_s / expected_s(pool)});
    if (measured.points.back().y > best.y) best = measured.points.back();
    if (pool.processes != given.pool.processes) continue;
    const double slice_ms = 1e3 * alone_s / processes / slices_per_part;
    outcome.rows.push_back(lab::approximated("the pool takes", 1e3 * took_s, 1e3 * expected_s(pool),
                                             slice_ms, "ms", "p s + W / min(p, c)"));
    outcome.answers.push_back({lab::spoken(measured.points.back().y, "times"),
                               lab::spoken(theory.points.back().y, "times")});
  }
  outcome.plots.push_back(
      {fmt::format("A pool of {} is best, at {} times the speed of a plain loop", best.x,
                   lab::rounded_number(best.y)),
       {"processes"},
       {"speed-up", "", false, 0},
       {theory, measured},
       {{static_cast<double>(pool.cores), "cores"}}});
}

lab::Outcome run(const lab::Setup& setup) {
  const Given given = given_by(setup);
  lab::Outcome outcome;
  const double course_percent = add_totals(given, outcome);
  const size_t sums = add_digits(setup, given, outcome);
  add_orders(setup, given, outcome);
  add_speedup(setup, given, outcome);
  outcome.finding = fmt::format(
      "With {} processes the course's program finds {:.1f} % of the sum, and prints only how fast "
      "it was. {} 1 to 8 processes find {}.",
      given.pool.processes, course_percent,
      given.how == Split::whole ? "With the right parts," : "Here",
      sums == 1 ? "the same sum, by luck" : fmt::format("{} different sums", sums));
  if (setup.story) {
    Random random(setup.seed);
    outcome.story = diagram(given.pool, schedule(given.pool, random));
  }
  if (setup.real) measure(setup, given.how, outcome);
  return outcome;
}

}  // namespace

}  // namespace summing

lab::Lab parallel_sum() {
  lab::Lab lab;
  lab.question = "Eight processes share a sum. Is it still the same sum?";
  lab.summary = "a sum over 1 to 8 processes: wrong parts, rounding, and the speed-up";
  lab.texts = "Module 01, 3.3";
  lab.rows = {"R4", "R5"};
  lab.parameters = {
      lab::whole("processes", "how many processes share the sum", 8, 2, summing::processes_max),
      lab::whole("terms", "how many square roots are added", 10'000, 2000, 4'000'000),
      lab::whole("cores", "how many cores the simulated machine has", 4, 1, summing::processes_max),
      lab::duration("work", "how long the simulated sum takes in a plain loop", "100ms", "1ms",
                    "100s"),
      lab::duration("start", "how long a simulated process takes to start", "2ms", "10us", "1s")};
  lab.key = "processes";
  lab.stops = {"2", "3", "4", "5", "6", "7", "8"};
  lab.questions = {{"task(n) adds the square roots of 1 to n. The course gives task(n / 8) to each "
                    "of 8 processes. What share of task(n) do their results add up to?",
                    "%",
                    {},
                    "100 %"},
                   {"Now each process gets a range of its own, and every term is added once, as a "
                    "floating-point number. The program runs with 1, 2, ... 8 processes. How many "
                    "different sums does it print?"},
                   {"The sum takes 100 ms in a plain loop, and the processes are started one after "
                    "another, in 2 ms each. How many times as fast are 8 processes on 4 cores?",
                    "times"}};
  lab.breaks = {
      {"same-range",
       "each process is told the size of its part, but not where it begins: the course's program"},
      {"no-remainder", "each part has n / p terms, rounded down, as in the course"},
      {"arrival-order", "the parent adds the results in the order they arrive"},
      {"rounded-parts", "only the parent adds exactly; the workers have rounded already"},
      {"one-lock",
       "the workers are threads under one lock, as in an interpreter with a global lock"}};
  lab.real = true;
  lab.runs = 2000;
  lab.runs_least = 200;
  lab.runs_most = 200'000;
  lab.run = summing::run;
  return lab;
}

}  // namespace coterie::labs
