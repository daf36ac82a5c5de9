// When does another machine make it slower? The course's model of scaling with all its 50 numbers,
// the same job done by machines that talk, three laws held against what came out, and four machines
// with one queue or four. The course's numbers are those of its section 3.1 (Module 01).
#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/02-scaling/course.h"
#include "coterie/course/labs/02-scaling/experiment.h"
#include "coterie/course/labs/02-scaling/holds.h"
#include "coterie/course/labs/02-scaling/plots.h"
#include "coterie/course/labs/02-scaling/queues.h"

namespace coterie::labs {

namespace {

using namespace scale;
using lab::Row;

constexpr size_t fan_out = 100;  // parts of an answer

// The course's 50 values, again: horizontal ones from machines that talk, vertical ones from its
// own formula, for want of anything to simulate.
struct CourseAgain {
  uint64_t right = 0;     // to four places, as the course prints them
  uint64_t upgrades = 0;  // how often one upgraded machine is faster than as many
  lab::Table table;
};

CourseAgain course_again(const lab::Setup& setup) {
  CourseAgain again;
  again.table.title =
      "The course's 50 times in seconds: n machines, or one upgraded n times (* fastest, ! slower "
      "than the upgrade)";
  again.table.head = {"workload"};
  for (const char* way : {"", "x"}) {
    for (const size_t machines : course_machines)
      again.table.head.push_back(fmt::format("{}{}", machines, way));
  }
  const char* type = setup.breaks("typo") ? "Horizontal" : "horizontal";
  for (size_t i = 0; i < course_workloads.size(); ++i) {
    const int workload = course_workloads[i];
    const Job job{milliseconds(10 * workload), milliseconds(100), false};
    std::array<double, 5> out{}, up{};
    for (size_t j = 0; j < course_machines.size(); ++j) {
      const size_t machines = course_machines[j];
      out[j] = even_time_s(job, machines);
      up[j] = course_time_s(workload, "vertical", machines);
      const auto same = [](double one, double other) { return std::fabs(one - other) <= 1e-4; };
      again.right += same(out[j], course_horizontal_s[i][j]) &&
                             same(out[j], course_time_s(workload, type, machines))
                         ? 1
                         : 0;
      again.right += same(up[j], course_vertical_s[i][j]) ? 1 : 0;
      again.upgrades += up[j] < out[j] ? 1 : 0;
    }
    std::vector<std::string> line = {std::to_string(workload)};
    const double least = *std::min_element(out.begin(), out.end());
    for (size_t j = 0; j < out.size(); ++j) {
      line.push_back(fmt::format("{:.6g}{}{}", out[j], out[j] == least ? "*" : " ",
                                 up[j] < out[j] ? "!" : " "));
    }
    for (const double one : up) line.push_back(fmt::format("{:.4f}", one));
    again.table.lines.push_back(std::move(line));
  }
  return again;
}

void add_sharing(const Found& found, std::vector<Row>& rows) {
  const double ideal = std::sqrt(found.even.work.seconds() / found.even.handover.seconds());
  rows.push_back(lab::approximated("fastest with so many machines", static_cast<double>(found.best),
                                   std::max(ideal, 1.0), 1, "", "sqrt(work / handover)"));
  const size_t sixteen = std::find(tried.begin(), tried.end(), 16) - tried.begin();
  rows.push_back(lab::approximated("16 machines, even parts", found.even_s[sixteen],
                                   expected_s(found.even, 16), 1e-6, "s",
                                   "w/n + (n-1) h, as the course has it"));
  rows.push_back(simulated("16 machines, uneven parts", found.scattered[sixteen].seconds,
                           expected_s(found.uneven, 16), "s", "latest of n exponential parts"));
  double harmonic = 0;
  for (int n = 1; n <= 16; ++n) harmonic += 1.0 / n;
  rows.push_back(simulated("the slowest of 16 uneven parts", found.scattered[sixteen].slowest,
                           harmonic, "average parts", "H_n = 1 + 1/2 + ... + 1/n"));
}

// An answer is as slow as the slowest of those who have a part in it.
lab::Share slow_answers(double slow, size_t parts, uint64_t answers, uint64_t seed) {
  Random random(seed);
  lab::Share share;
  for (uint64_t answer = 0; answer < answers; ++answer) {
    bool waits = false;
    for (size_t part = 0; part < parts && !waits; ++part) waits = random.chance(slow);
    share.add(waits);
  }
  return share;
}

void add_queues(const lab::Setup& setup, double load, std::vector<Row>& rows) {
  const uint64_t steps = steps_for(load, setup.runs);
  // Half of what was to spare at noon is gone when the mean of the day was planned for.
  const double noon = setup.breaks("mean-load") ? (1 + load) / 2 : load;
  const Shops found = observe_shops(noon, steps, mix_seed(setup.seed, 500));
  const Shops theory = expect_shops(load), errors = errors_of_shops(load, steps);
  const auto add = [&](std::string name, double Shops::*time, std::string reference) {
    rows.push_back(lab::estimated(std::move(name), found.*time, theory.*time, errors.*time,
                                  "services", std::move(reference)));
  };
  add("four machines, a queue each", &Shops::separate, "M/M/1: 1/(1-r)");
  add("four machines, one queue", &Shops::common, "M/M/4, Erlang C");
  add("one machine, four times as fast", &Shops::fast, "M/M/1: 1/4(1-r)");
  rows.push_back(lab::bounded("a queue each: somebody waits, a machine idles", Row::Claim::near,
                              100 * found.wasted, 100 * theory.wasted, "%",
                              "1 - r^4 - (1-r^2)^4 + (r(1-r))^4"));
  rows.back().standard_error = 100 * errors.wasted;  // at most
  rows.back().tolerance = 400 * errors.wasted;
}

void add_laws(const Found& found, const std::vector<Case>& cases, std::vector<Row>& rows) {
  const auto add = [&](std::string name, double constant, double expected, std::string reference) {
    rows.push_back(
        lab::approximated(std::move(name), constant, expected, 1e-6, "", std::move(reference)));
  };
  add("Amdahl's a, from its points", cases[0].own().law.a, alone_share, "the share for one alone");
  add("Gustafson's a, from its points", cases[1].own().law.a, alone_share, "the same");
  add("Gunther's b, from its points", cases[2].own().law.b,
      found.even.handover.seconds() / found.even.work.seconds(), "handover / work");
  const Law amdahl{Law::Kind::amdahl, 0.02, 0}, gunther{Law::Kind::gunther, 0.02, 0.0005};
  rows.push_back(example(lab::closed_form("a = 0.02: the most that Amdahl allows",
                                          amdahl.speedup(1e15), 50, 1e-3, "x", "1/a")));
  rows.push_back(example(lab::closed_form("a = 0.02, b = 0.0005: Gunther's best number",
                                          static_cast<double>(gunther.best()), 44, 0, "",
                                          "sqrt((1-a)/b), Gunther 1993")));
  rows.push_back(example(lab::closed_form("a = 0.02, b = 0.0005: times as fast there",
                                          gunther.speedup(static_cast<double>(gunther.best())),
                                          15.7, 0.05, "x", "the same")));
}

lab::Answer answer_16(const Found& found) {
  const double of_8 = found.even_s[3], of_16 = found.even_s[4];
  return {seconds_text(of_16), seconds_text(expected_s(found.even, 16)),
          of_16 < 0.75 * of_8 ? 0
          : of_16 < of_8      ? 1
                              : 2};
}

lab::Answer answer_queues(const lab::Outcome& outcome) {
  const Row& each = outcome.row("four machines, a queue each");
  const Row& one = outcome.row("four machines, one queue");
  const double share = *one.predicted / *each.predicted;
  const auto text = [](double now, double before) {
    return fmt::format("{:.1f} services instead of {:.1f}", now, before);
  };
  return {text(one.measured, each.measured), text(*one.predicted, *each.predicted),
          share > 0.75  ? 0
          : share > 0.4 ? 1
                        : 2};
}

lab::Outcome run(const lab::Setup& setup) {
  const Found found = observe_all(setup);
  const double load = setup.settings.real("load"), slow = setup.settings.real("slow");
  const std::vector<Case> cases = observe_cases(found, setup.breaks("all-parallel"));
  const CourseAgain course = course_again(setup);
  lab::Outcome outcome;
  outcome.plots = {time_plot(found), laws_plot(cases), queues_plot(setup, load)};
  outcome.tables = {course.table, laws_table(cases)};
  setup.at(0.8);

  outcome.rows.push_back(lab::counted("the course's 50 times, to 0.0001 s", course.right, 50, "",
                                      "Module 01, 3.1; 25 from machines that talk"));
  outcome.rows.push_back(example(
      lab::counted("of 25 times an upgrade is faster", course.upgrades, 5, "", "its own numbers")));
  add_sharing(found, outcome.rows);
  add_laws(found, cases, outcome.rows);
  add_queues(setup, load, outcome.rows);
  outcome.rows.push_back(simulated(fmt::format("answers of {} parts with a slow one", fan_out),
                                   slow_answers(slow, setup.breaks("average-part") ? 1 : fan_out,
                                                20 * setup.runs, mix_seed(setup.seed, 600)),
                                   1 - portable_pow(1 - slow, fan_out),
                                   "1 - (1-p)^100, Dean and Barroso 2013"));

  outcome.finding =
      fmt::format("{} of work is done fastest by {} machine{}, in {}; {} machines take {}.",
                  seconds_text(found.even.work.seconds()), found.best, found.best == 1 ? "" : "s",
                  seconds_text(found.best_s), 2 * found.best, seconds_text(found.twice_s));
  if (found.even.handover == milliseconds(100))
    outcome.finding += " The course's formula agrees, but its text never says so.";
  outcome.answers = {answer_16(found), answer_queues(outcome), answer_from(outcome.rows.back())};
  if (setup.story) outcome.tell(draw_sharing(found.uneven, 16, mix_seed(setup.seed, 700)));
  return outcome;
}

}  // namespace

lab::Lab scaling() {
  lab::Lab lab;
  lab.question = "When does another machine make it slower?";
  lab.summary =
      "one job on more and more machines: the cost of handing out parts and waiting for the "
      "slowest";
  lab.texts = "Module 01, 3.1 and 3.3; Smith";
  lab.rows = {"R1", "R5"};
  lab.parameters = {
      lab::whole("workload", "units of work, each of which takes one machine 10 ms", 1000, 50,
                 10'000),
      lab::duration("handover", "the time it takes to hand one part to another machine", "100ms",
                    "20ms", "1s"),
      lab::real("load", "how busy the four machines with queues are", "0.9", 0.3, 0.95),
      lab::real("slow", "the probability that a part of an answer is slow", "0.01", 0.0001, 0.1)};
  lab.key = "workload";
  lab.stops = {"50", "100", "200", "500", "1000", "2000", "5000", "10000"};
  lab.questions = {
      {"One machine needs 10 s for a job. 8 machines share it and finish in 1.95 s; handing out "
       "each part takes 0.1 s. How long do 16 take?",
       "",
       {"about half as long as 8", "a little shorter than 8", "longer than 8"},
       "its formula says longer; its text does not say"},
      {"Four machines are 90 % busy, each with a queue of its own. Now all four take from one "
       "queue. How does the mean time from a request's arrival to its completion change?",
       "",
       {"hardly: the same machines do the same work", "it halves", "it falls to a third or less"}},
      {"An answer needs 100 parts from 100 machines. Each is slow once in a hundred times. How "
       "many answers are slow?",
       "%"}};
  lab.breaks = {{"free-handover",
                 "handing out work costs nothing and nobody waits for it, as 'parallel processing "
                 "drastically reduces the time' takes for granted (Smith)"},
                {"average-part", "every part is assumed to take as long as the average part"},
                {"all-parallel",
                 "the part of the work that one machine has to do alone is left out of the plan"},
                {"mean-load",
                 "capacity is planned for the mean load of a day; at noon half of the spare "
                 "capacity is gone"},
                {"typo",
                 "the course's function is given 'Horizontal': it silently treats anything but "
                 "exactly 'horizontal' as vertical"}};
  lab.runs = 4'000;
  lab.runs_least = 100;
  lab.runs_most = 1'000'000;
  lab.run = run;
  return lab;
}

}  // namespace coterie::labs
