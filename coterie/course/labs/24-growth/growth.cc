// Which is cheaper, a bigger machine or more machines? Counted by the work that gets done, a
// cluster wins only in a middle range. All prices are examples.
#include <algorithm>
#include <cmath>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/24-growth/cluster.h"
#include "coterie/course/labs/24-growth/spot.h"
#include "coterie/course/labs/24-growth/theory.h"

namespace coterie::labs {

namespace growing {
namespace {

using lab::Row;
using orchestrate::Resources;
using picture::Curve;

constexpr int64_t largest_size = largest_machine.cores / small_machine.cores;
constexpr size_t machines_most = 64;

int64_t divide_up(int64_t a, int64_t b) { return (a + b - 1) / b; }
std::string dollars(double amount) { return "$" + lab::number_text(std::round(amount)); }

// Throughputs are multiples of what one small machine does alone.
struct Prices {
  double small = 0, exponent = 0;
  double of_big(double throughput) const { return small * portable_pow(throughput, exponent); }
  double of_cluster(size_t machines) const { return small * static_cast<double>(machines); }
};

Row throughput_row(const Work& work, size_t machines, uint64_t runs, Random& random) {
  lab::Sample time;
  for (uint64_t i = 0; i < runs; ++i) time.add(time_per_request(work, machines, random));
  Row row =
      simulated(fmt::format("{} machines do the work of", machines), time,
                expect_throughput(machines, work.own, work.shared), "", "mean value analysis");
  row.measured = 1 / time.mean();
  row.standard_error *= row.measured * row.measured;
  return row;
}

// Only some sizes are measured, so this is the formula's. Beyond the largest machine a cluster
// wins at any price, which can be a second range.
std::string cheaper_range(const Work& work, const Prices& prices) {
  const auto wins = [&](size_t machines) {
    const double throughput = expect_throughput(machines, work.own, work.shared);
    return throughput > largest_size || prices.of_cluster(machines) < prices.of_big(throughput);
  };
  std::string ranges;
  for (size_t machines = 2; machines <= machines_most; ++machines) {
    if (!wins(machines)) continue;
    const size_t first = machines;
    while (machines < machines_most && wins(machines + 1)) ++machines;
    ranges += fmt::format("{}{} to {}{}", ranges.empty() ? "" : " or ", first,
                          machines == machines_most ? "at least " : "", machines);
  }
  if (ranges.empty()) return "By the formula no cluster is cheaper than one big machine";
  return fmt::format("By the formula a cluster is {} with {} machines",
                     wins(machines_most) ? "the better choice" : "cheaper only", ranges);
}

void add_throughput(const lab::Setup& setup, const Prices& prices, lab::Outcome& outcome) {
  Random random(mix_seed(setup.seed, 1));
  const double shared = setup.settings.real("shared") / 100;
  const Work work{1 - shared + setup.settings.real("overhead") / 100, shared,
                  !setup.breaks("no-queue")};
  Curve big{"one big machine", Curve::Role::theory};
  for (int size = 1; size <= largest_size; ++size)
    big.points.push_back({1.0 * size, prices.of_big(size) / size});
  Curve cluster{"2 to 64 small ones"}, theory{cluster.name, Curve::Role::theory};
  for (size_t machines = 2; machines <= machines_most; ++machines) {
    const double expected = expect_throughput(machines, work.own, work.shared);
    theory.points.push_back({expected, prices.of_cluster(machines) / expected});
    if (machines % 8 != 0 && machines != 2 && machines != 4) continue;
    const bool claimed = machines == 32 || machines == machines_most;
    const Row row = throughput_row(work, machines, setup.runs / (claimed ? 1 : 8), random);
    const double price = prices.of_cluster(machines) / row.measured;
    cluster.points.push_back({row.measured, price, price * row.standard_error / row.measured});
    if (claimed) outcome.rows.push_back(row);
  }
  const Curve course{"the course", Curve::Role::course, {{1, prices.small}, {16, prices.small}}};
  outcome.plots.push_back({cheaper_range(work, prices),
                           {"throughput, as a multiple of one small machine"},
                           {"dollars for each unit of throughput", "", false, 0},
                           {theory, cluster, big, course},
                           {}});
  const double most = outcome.rows.back().measured;
  outcome.finding = fmt::format(
      "{}, at these example prices. 64 machines cost {} and do the work of {:.0f}; {}.",
      outcome.plots[0].title, dollars(prices.of_cluster(machines_most)), most,
      most > largest_size ? "no single machine is that large"
                          : "one machine of that size costs " + dollars(prices.of_big(most)));
  outcome.answers.push_back(answer_from(outcome.rows.back()));
}

lab::Table prices_table(const Prices& prices) {
  lab::Table table{"The price of more hardware",
                   {"times as much"},
                   {{"small machines"},
                    {"a big one, by the course's code"},
                    {"... if it were exponential"},
                    {"... in this lab"}}};
  for (const int step : {2, 4}) {
    const int size = 1 << step;
    table.head.push_back(std::to_string(size));
    size_t line = 0;
    for (const double price : {prices.small * size, std::ldexp(prices.small, step),
                               std::ldexp(prices.small, size - 1), prices.of_big(size)})
      table.lines[line++].push_back(dollars(price));
  }
  return table;
}

void add_placement(const lab::Setup& setup, lab::Outcome& outcome) {
  const Resources each{1, setup.settings.whole("memory"), setup.settings.whole("disk")};
  const Placement got = place(
      {each, setup.breaks("cores-only") ? Resources{each.cores} : each, !setup.breaks("together")});
  constexpr int64_t processes = shards * copies_of_shard;
  lab::Table table{"Small machines needed, by each resource alone",
                   {"", "cores", "memory", "disk"},
                   {{"to equal the largest machine"},
                    {fmt::format("for {} processes of {} GB", processes, each.memory)}}};
  int64_t fit = processes;
  for (const auto resource : {&Resources::cores, &Resources::memory, &Resources::disk}) {
    fit = std::min(fit, small_machine.*resource / each.*resource);
    table.lines[0].push_back(
        std::to_string(divide_up(largest_machine.*resource, small_machine.*resource)));
    table.lines[1].push_back(
        std::to_string(divide_up(processes * each.*resource, small_machine.*resource)));
  }
  outcome.tables.push_back(table);
  outcome.rows.insert(
      outcome.rows.end(),
      {lab::counted("24 shards in 3 copies: machines", got.machines,
                    copies_of_shard * static_cast<uint64_t>(divide_up(shards, fit)), "",
                    "3 ceil(24/k); k fit on one"),
       lab::counted("... overloaded ones", got.overloaded, 0, "", "every resource counts"),
       lab::counted("a machine dies: shards lost", got.shards_lost, 0, "", "copies are kept apart"),
       lab::counted("... processes started elsewhere", got.restarted, static_cast<uint64_t>(fit),
                    "", "its k, and no others")});
}

void add_surge(const lab::Setup& setup, lab::Outcome& outcome) {
  Random random(mix_seed(setup.seed, 2));
  const int64_t target = setup.settings.whole("target"), factor = setup.settings.whole("surge");
  const Surge surge{static_cast<double>(target) / 100, static_cast<double>(factor),
                    setup.settings.duration("startup"), setup.breaks("count-starting")};
  lab::Sample overloaded;
  Response response;
  for (uint64_t i = 0; i < setup.runs; ++i) {
    response = respond(surge, random);
    overloaded.add(response.overloaded_for.seconds());
  }
  outcome.rows.push_back(
      simulated("a surge: overloaded for", overloaded,
                expect_overload_s(replicas_before, target, factor, surge.startup.seconds(),
                                  scaling_interval.seconds()),
                "s", "1/target times more a round"));
  outcome.answers.push_back(answer_from(outcome.rows.back()));
  outcome.rows.push_back(lab::bounded("... most replicas", Row::Claim::at_most,
                                      response.steps.back().ready, replicas_before * surge.factor,
                                      "", "in proportion to the load"));

  Curve ready{"ready replicas", Curve::Role::measured, {}, Curve::Shape::steps};
  for (const Response::Step& step : response.steps)
    ready.points.push_back({step.at.seconds(), 1.0 * step.ready});
  outcome.plots.push_back(
      {fmt::format("A replica starts in {}; in this run the overload lasts {:.0f} s",
                   lab::spoken(surge.startup.seconds(), "s"), response.overloaded_for.seconds()),
       {fmt::format("since the load rose {} times", factor), "s", false, 0,
        1.2 * ready.points.back().x},
       {"replicas", "", false, 0},
       {ready},
       {{surge.load(), "enough for the load", true}}});
}

void add_spot(const lab::Setup& setup, lab::Outcome& outcome) {
  Random random(mix_seed(setup.seed, 3));
  const auto hours = [&](std::string_view name) {
    return setup.settings.duration(name).seconds() / 3600;
  };
  SpotJob job{.work = 24,
              .lifetime = hours("lifetime"),
              .checkpoint = hours("checkpoint"),
              .restart = 1.0 / 6,
              .checkpoints_survive = !setup.breaks("local-checkpoint")};
  // In percent of the price of the job on a machine that stays.
  const double hour = setup.settings.real("spot") / (job.work + job.checkpoint);
  const auto cost = [&](std::string name, uint32_t parts, uint64_t runs) {
    job.parts = parts;
    lab::Sample sample;
    for (uint64_t i = 0; i < runs; ++i) sample.add(hour * paid_hours(job, random));
    return simulated(std::move(name), sample,
                     hour * expect_job_time(job.work, job.work / parts, job.checkpoint, job.restart,
                                            job.lifetime),
                     "%", "Daly 2006");
  };
  const double best = young_interval(job.checkpoint, job.lifetime);
  const Row without = cost("a spot job's cost: without checkpoints", 1, 4 * setup.runs);
  const Row with = cost("... with checkpoints", static_cast<uint32_t>(std::lround(job.work / best)),
                        4 * setup.runs);
  outcome.rows.insert(outcome.rows.end(), {example(without), with});
  outcome.answers.push_back(answer_from(without));

  Curve measured{"on spot machines"}, theory{measured.name, Curve::Role::theory};
  for (const uint32_t parts : {512u, 256u, 128u, 64u, 32u, 16u, 8u, 4u, 3u, 2u, 1u}) {
    const Row row = parts == 1 ? without : cost("", parts, setup.runs / 4);
    measured.points.push_back({job.work / parts, row.measured, row.standard_error});
    theory.points.push_back({job.work / parts, *row.predicted});
  }
  outcome.plots.push_back(
      {fmt::format(
           "A spot job costs {:.0f} % of the regular price with checkpoints, {:.0f} % without",
           with.measured, without.measured),
       {"work between checkpoints", "h", true},
       {"of the regular price", "%", false, 0},
       {theory, measured},
       {{best, "Young's interval"}, {100, "a machine that stays", true}}});
}

lab::Outcome run(const lab::Setup& setup) {
  const Prices prices{setup.settings.real("price"), setup.settings.real("exponent")};
  lab::Outcome outcome;
  add_throughput(setup, prices, outcome);
  setup.at(0.7);
  outcome.tables.push_back(prices_table(prices));
  add_placement(setup, outcome);
  add_surge(setup, outcome);
  add_spot(setup, outcome);
  return outcome;
}

}  // namespace
}  // namespace growing

lab::Lab growth() {
  lab::Lab lab;
  lab.question = "Which is cheaper: a bigger machine, or more machines?";
  lab.summary =
      "the cost of growth: big and small machines, scheduling, autoscaling, spot machines";
  lab.texts = "Module 01, 3.1; BEGINNER, 2.1; Smith";
  lab.rows = {"R2", "R3", "R30", "R144"};
  lab.parameters = {
      lab::real("shared",
                "the share of each request's work that is done in the one shared database", "5",
                0.1, 30, "%"),
      lab::real("overhead", "the work that messages add to each request in a cluster", "50", 0, 300,
                "%"),
      lab::real("price", "what a small machine costs, in dollars; an example", "100", 10, 1000),
      lab::real("exponent", "a machine m times as fast costs m^exponent times as much; an example",
                "1.25", 1, 2),
      lab::whole("memory", "the memory that a process needs; a machine has 64 GB", 20, 1, 64, "GB"),
      lab::whole("disk", "the disk space that a process needs; a machine has 4,096 GB", 200, 1,
                 4096, "GB"),
      lab::whole("surge", "the factor by which the load jumps", 5, 2, 20),
      lab::whole("target", "the utilization that the autoscaler aims at", 70, 10, 85, "%"),
      lab::duration("startup", "how long a new replica takes to start", "1m", "1s", "10m"),
      lab::real("spot", "a spot machine's share of the regular price; an example", "30", 5, 100,
                "%"),
      lab::duration("lifetime", "how long a spot machine lasts on average; an example", "6h", "4h",
                    "48h"),
      lab::duration("checkpoint", "how long it takes to write a checkpoint", "5m", "10s", "30m")};
  lab.key = "shared";
  lab.stops = {"0.5", "1", "2", "3", "5", "7", "10", "20"};
  lab.questions = {
      {"5 % of the work of each request is done in a shared database, which serves one request at "
       "a time. The throughput of 64 machines equals that of how many independent machines?",
       "machines"},
      {"An autoscaler keeps 10 replicas 70 % busy. It sees only how busy they are, and waits for "
       "new replicas, which take 60 s to start, before it asks for more. The load suddenly rises "
       "fivefold. For how long is the service overloaded?",
       "s"},
      {"A spot machine costs 30 % of the regular price, but is taken away at random, after 6 hours "
       "on average. A job of 24 hours must then start again from the beginning. What does the job "
       "cost, in percent of the regular price?",
       "%"}};
  lab.breaks = {
      {"no-queue", "the load test uses a mock database, which never has a queue"},
      {"cores-only", "processes tell the scheduler their cores, but not their memory and disk"},
      {"together", "the scheduler is not told to keep the copies of a shard apart"},
      {"count-starting",
       "the autoscaler counts replicas that are still starting as being as busy as the others"},
      {"local-checkpoint", "checkpoints are written to the disk of the machine that vanishes"}};
  lab.runs = 1000;
  lab.runs_least = 50;
  lab.runs_most = 10'000;
  lab.run = growing::run;
  return lab;
}

}  // namespace coterie::labs
