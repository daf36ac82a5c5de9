// A metastable failure: a short stall fills the queue, requests time out, and their retries keep
// the queue full when the stall is long over. Backoff only delays them. What helps is less work: a
// budget, a breaker, a limit on calls or on the queue.
//
// Bronson et al., "Metastable Failures in Distributed Systems", 2021, section 2.1.
#include <algorithm>
#include <cmath>
#include <functional>
#include <map>

#include <fmt/format.h>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/20-retry-storms/service.h"
#include "coterie/course/labs/20-retry-storms/theory.h"

namespace coterie::labs {

namespace storms {
namespace {

using lab::Row;
using picture::Curve;

// The last four have backoff and jitter too.
enum class Strategy : uint8_t { once, backoff, budget, breaker, few_calls, short_queue };

std::string name_of(Strategy strategy) {
  constexpr const char* names[] = {"no retries",      "backoff and jitter", "retry budget",
                                   "circuit breaker", "limit on calls",     "short queue"};
  return names[static_cast<size_t>(strategy)];
}

// As it should be; see with_mistake().
Options options_of(const lab::Settings& settings, Strategy strategy) {
  Options options;
  options.load = settings.real("load") / 100;
  options.stall = settings.duration("stall");
  options.retry = {.base = settings.duration("backoff"),
                   .cap = seconds(60),
                   .attempts = strategy == Strategy::once ? 1 : settings.whole<int>("attempts"),
                   .attempt_timeout = settings.duration("timeout")};
  // What the server does in half a timeout: whoever is let in is answered in time.
  const auto limit = static_cast<uint32_t>(options.retry.attempt_timeout.ns / options.work.ns / 2);
  if (strategy == Strategy::budget) options.budget = {.percent = settings.whole("budget")};
  if (strategy == Strategy::breaker)
    options.breaker = {.window = seconds(1), .calls_min = 10, .open_for = seconds(2)};
  if (strategy == Strategy::few_calls) options.calls_max = limit;
  if (strategy == Strategy::short_queue) options.queue_max = limit;
  return options;
}

Options with_mistake(const lab::Setup& setup, Options options) {
  if (setup.breaks("no-jitter")) options.retry.jitter = guard::Jitter::none;
  if (setup.breaks("never-closes")) options.breaker.open_for = options.length;
  if (setup.breaks("unlimited")) options.calls_max = options.queue_max = UINT32_MAX;
  if (setup.breaks("closed-loop")) options.users = 10;
  options.budget_per_call = setup.breaks("budget-per-call");
  return options;
}

Fluid fluid_of(const Options& options) {
  Fluid fluid{.load = options.load,
              .stall_at = options.stall_at.seconds(),
              .stall = options.stall.seconds(),
              .length = static_cast<uint32_t>(options.length.seconds()),
              .timeout = options.retry.attempt_timeout.seconds(),
              .attempts = static_cast<uint32_t>(options.retry.attempts),
              .backoff = options.retry.base.seconds()};
  fluid.budget = static_cast<double>(options.budget.percent) / 100;
  fluid.reserve = (options.work * options.budget.reserve).seconds();
  return fluid;
}

struct Runs {
  Options intended;
  std::vector<Observed> all;

  template <class Measure>
  lab::Sample of(Measure measure) const {
    lab::Sample sample;
    for (const Observed& one : all) sample.add(static_cast<double>(std::invoke(measure, one)));
    return sample;
  }
  lab::Sample answered_percent() const {
    return of([](const Observed& one) {
      return 100 * lab::Share{one.ended.count(guard::Outcome::done), one.calls}.share();
    });
  }
  // The share of the runs without any answer in their last second.
  double down_at_end() const {
    return of([](const Observed& one) { return one.answers.back() == 0; }).mean();
  }
};
using ByStrategy = std::map<Strategy, Runs>;

picture::Plot time_plot(const ByStrategy& seen, bool answers) {
  const Options& set = seen.at(Strategy::backoff).intended;
  const double capacity = 1 / set.work.seconds();
  picture::Plot plot;
  plot.x = {"time", "s"};
  plot.y = {.label = answers ? "answers in time, a second" : "attempts a second", .low = 0};
  plot.marks = {{set.stall_at.seconds(), "stall"}, {(set.stall_at + set.stall).seconds(), "over"}};
  if (!answers) plot.marks.push_back({capacity, "capacity", true});
  for (const Strategy strategy : {Strategy::backoff, Strategy::budget}) {
    const Runs& runs = seen.at(strategy);
    const Flow flow = solve(fluid_of(runs.intended));
    Curve measured{name_of(strategy)};
    Curve theory{measured.name, Curve::Role::theory};
    for (uint32_t second = 0; second < flow.answers.size(); ++second) {
      const lab::Sample count = runs.of(
          [&](const Observed& one) { return (answers ? one.answers : one.attempts)[second]; });
      measured.points.push_back(lab::point_of(second + 0.5, count));
      theory.points.push_back(
          {second + 0.5, capacity * (answers ? flow.answers : flow.attempts)[second]});
    }
    plot.curves.insert(plot.curves.end(), {theory, measured});
  }
  const double last = plot.curves[1].points.back().y, calls = capacity * set.load;
  plot.title =
      answers ? fmt::format(
                    "{} after the stall, callers with backoff get {:.0f} answers for {:.0f} calls "
                    "a second",
                    lab::spoken(set.length - set.stall_at - set.stall), last, calls)
              : fmt::format(
                    "In the end callers with backoff make {:.0f} attempts a second, and the server "
                    "can do {:.0f}",
                    last, capacity);
  return plot;
}

lab::Table strategies_table(const ByStrategy& seen) {
  lab::Table table{"In 30 s; each of the last four is added to backoff and jitter",
                   {"", "calls answered", "retries", "done too late", "runs without recovery"}};
  for (const auto& [strategy, runs] : seen) {
    table.lines.push_back({name_of(strategy),
                           fmt::format("{:.0f} %", runs.answered_percent().mean()),
                           fmt::format("{:.0f}", runs.of(&Observed::retries).mean()),
                           fmt::format("{:.0f}", runs.of(&Observed::wasted).mean()),
                           fmt::format("{:.0f} %", 100 * runs.down_at_end())});
  }
  return table;
}

// The fluid model has no chance in it. How much chance can matter is found by solving it with as
// much more and less load and backlog as one run may have.
Row answered_row(Strategy strategy, const Runs& runs) {
  const Fluid fluid = fluid_of(runs.intended);
  const double work = runs.intended.work.seconds();
  const auto percent = [&](double deviations) {
    Fluid other = fluid;
    other.load += deviations * std::sqrt(fluid.load * work / (fluid.stall + 4));
    other.stall = std::max(0.0, fluid.stall + deviations * work / (1 - fluid.load));
    return 100 * solve(other).answered;
  };
  Row row = simulated(name_of(strategy) + ": calls answered", runs.answered_percent(), percent(0),
                      "%", "fluid model");
  const double spread =
      std::max(std::fabs(percent(3) - *row.predicted), std::fabs(percent(-3) - *row.predicted));
  if (spread > 40)
    return lab::told(row.name, row.measured, row.standard_error, "%", "chance decides here");
  const double chance = spread + 200 * std::sqrt(work / fluid.load / fluid.length);
  row = within(row, chance * (0.15 + 1.3 / std::sqrt(static_cast<double>(runs.all.size()))));
  row.fitted = true;  // the two factors were chosen by experiment
  return row;
}

// Each bound is held against the worst run.
void add_guards(const ByStrategy& seen, std::vector<Row>& rows) {
  const auto at_most = [&](const char* name, const lab::Sample& sample, double bound,
                           const char* unit, const char* why) {
    rows.push_back(lab::bounded(name, Row::Claim::at_most, std::ceil(10 * sample.most()) / 10,
                                bound, unit, why));
  };
  const Runs &budget = seen.at(Strategy::budget), &few = seen.at(Strategy::few_calls),
             &queue = seen.at(Strategy::short_queue);
  const auto beyond_reserve = [&](const Observed& one) {
    const uint64_t reserve = std::min<uint64_t>(one.retries, budget.intended.budget.reserve);
    return 100 * lab::Share{one.retries - reserve, one.calls}.share();
  };
  at_most("... retries beyond the reserve, of the calls", budget.of(beyond_reserve),
          static_cast<double>(budget.intended.budget.percent), "%", "a token bucket");
  at_most("circuit breaker: calls failed in the last 5 s",
          seen.at(Strategy::breaker).of(&Observed::failed_at_last), 0, "", "probes close it");
  const double timeouts =
      std::ceil(few.intended.stall.seconds() / few.intended.retry.attempt_timeout.seconds());
  at_most("limit on calls: attempts during the stall", few.of(&Observed::attempts_in_stall),
          few.intended.calls_max * timeouts, "", "the limit, each timeout");
  at_most("short queue: requests done too late", queue.of(&Observed::wasted),
          queue.intended.queue_max, "", "those that it held");
}

// The course's waits of 1 s and 2 s, for clients that fail together.
void add_jitter(const lab::Setup& setup, lab::Outcome& outcome) {
  constexpr uint32_t clients = 1000, tenths = 32;
  const bool jitter = !setup.breaks("no-jitter");
  const auto per_tenth = [&](const guard::RetryPolicy& policy) {
    std::vector<picture::PlotPoint> points(tenths);
    for (uint32_t i = 0; i < tenths; ++i) points[i].x = i / 10.0;
    for (const Duration at : retry_times(policy, clients, setup.seed))
      points[(at.ns - 1) / milliseconds(100).ns].y += 1;
    return points;
  };
  picture::Plot plot;
  plot.x = {"time since 1,000 clients failed", "s"};
  plot.y = {.label = "retries in 100 ms", .low = 0};
  plot.curves = {
      {"waits of 1 s and 2 s", Curve::Role::course, per_tenth({guard::Jitter::none, seconds(1)}),
       Curve::Shape::steps},
      {jitter ? "random waits up to those" : "without jitter", Curve::Role::measured,
       per_tenth(with_mistake(setup, {.retry = {.base = seconds(1)}}).retry), Curve::Shape::steps}};
  const double retries = plot.curves[1].points[9].y;
  plot.title = fmt::format("After a second {} clients come back together",
                           lab::number_text(plot.curves[0].points[9].y));
  if (jitter) plot.title += fmt::format("; with jitter, {:.0f}", retries);
  outcome.plots.push_back(std::move(plot));
  // The first retry is uniform up to 1 s; the second has the density t / 2 there.
  constexpr double share = 0.1 + (1 - 0.9 * 0.9) / 4;
  outcome.rows.push_back(simulated("jitter: retries from 0.9 to 1 s, of the clients",
                                   lab::Share{static_cast<uint64_t>(retries), clients}, share,
                                   "sums of uniform waits"));
  outcome.rows.back().course = 100;
}

Row steady_row(const lab::Setup& setup) {
  Options options = options_of(setup.settings, Strategy::once);
  options.stall = {};
  options.length = options.length * static_cast<int64_t>(setup.runs);
  const guard::Tally calls = observe(options, setup.seed).ended;
  const double work_ms = 1e3 * options.work.seconds(), spare = 1 - options.load;
  Row row = lab::bounded("without a stall: mean response time", Row::Claim::near,
                         calls.latency_ns.mean() / 1e6, work_ms * steady_response(options.load),
                         "ms", "M/D/1 queue");
  // Rounded up from the heavy-traffic limit: Whitt, "Planning Queueing Simulations", 1989.
  row.standard_error =
      work_ms / (spare * spare * std::sqrt(static_cast<double>(calls.operations())));
  row.tolerance = 4 * row.standard_error;
  return example(std::move(row));
}

picture::Run draw_scene(const lab::Setup& setup) {
  Options options{.work = milliseconds(450),
                  .load = setup.settings.real("load") / 100,
                  .stall_at = milliseconds(1400),
                  .stall = seconds(2),
                  .length = seconds(9),
                  .retry = {.base = milliseconds(200)}};
  if (setup.settings.is("diagram", "no-retries")) options.retry.attempts = 1;
  if (setup.settings.is("diagram", "short-queue")) options.queue_max = 2;
  return draw(with_mistake(setup, options));
}

lab::Outcome run(const lab::Setup& setup) {
  ByStrategy seen;
  for (const Strategy strategy : {Strategy::once, Strategy::backoff, Strategy::budget,
                                  Strategy::breaker, Strategy::few_calls, Strategy::short_queue}) {
    Runs& runs = seen[strategy];
    runs.intended = options_of(setup.settings, strategy);
    runs.all.reserve(setup.runs);
    for (uint64_t i = 0; i < setup.runs; ++i)
      runs.all.push_back(observe(with_mistake(setup, runs.intended), mix_seed(setup.seed, i)));
    setup.at(static_cast<double>(seen.size()) / 7);
  }

  lab::Outcome outcome;
  outcome.plots = {time_plot(seen, true), time_plot(seen, false)};
  outcome.tables = {strategies_table(seen)};
  std::vector<Row>& rows = outcome.rows;
  for (const Strategy strategy : {Strategy::once, Strategy::backoff, Strategy::budget})
    rows.push_back(answered_row(strategy, seen.at(strategy)));
  add_guards(seen, rows);
  add_jitter(setup, outcome);
  rows.push_back(steady_row(setup));

  const Runs& backoff = seen.at(Strategy::backoff);
  const int attempts = backoff.intended.retry.attempts,
            above = setup.breaks("every-layer") ? attempts : 1;
  const auto once = static_cast<uint64_t>(attempts);
  rows.push_back(lab::counted("three layers, only one retries: requests",
                              requests_through({above, above, attempts}), once, "",
                              "the attempts of one"));
  rows.push_back(example(lab::counted("three layers, each retries: requests",
                                      requests_through({attempts, attempts, attempts}),
                                      once * once * once, "", "attempts^3")));

  if (setup.story) outcome.story = draw_scene(setup);
  outcome.finding = fmt::format(
      "With a stall of {} in {}, callers that retry with {} get {:.0f} % of their "
      "calls answered; with a retry budget {:.0f} %, and with no retries at all {:.0f} %.",
      lab::spoken(backoff.intended.stall), lab::spoken(backoff.intended.length),
      setup.breaks("no-jitter") ? "backoff" : "backoff and jitter", rows[1].measured,
      rows[2].measured, rows[0].measured);
  outcome.answers = {
      {fmt::format("no answers at the end in {:.0f} % of the runs", 100 * backoff.down_at_end()),
       "", backoff.down_at_end() > 0.5 ? 1 : 0},
      answer_from(rows[0]),
      answer_from(rows.back())};
  return outcome;
}

}  // namespace
}  // namespace storms

lab::Lab retry_storms() {
  lab::Lab lab;
  lab.question = "The server stalls for four seconds. How long is the outage?";
  lab.summary =
      "overload that retries keep alive: backoff, jitter, budgets, breakers, short queues";
  lab.texts = "Comprehensive Introduction, 8 and 9";
  lab.rows = {"R56", "R57", "R58", "R59"};
  lab.parameters = {
      lab::real("load",
                "the load, as a share of the 100 requests a second that the server can answer",
                "60", 10, 85, "%"),
      lab::duration("stall", "how long the server does nothing", "4s", "0s", "8s"),
      lab::duration("timeout", "how long a caller waits for the answer to an attempt", "1s",
                    "500ms", "3s"),
      lab::whole("attempts", "how many attempts a call may make, the first included", 3, 1, 6),
      lab::duration("backoff",
                    "the longest wait before the first retry; it doubles with each retry", "1s",
                    "1ms", "3s"),
      lab::whole("budget", "how many retries the budget allows, as a share of the calls", 10, 1,
                 100, "%"),
      lab::choice("diagram", "what the space-time diagram shows",
                  {"retries", "no-retries", "short-queue"})};
  lab.key = "load";
  lab.stops = {"10", "20", "30", "40", "50", "60", "70", "80"};
  lab.scene = "diagram";
  lab.questions = {
      {"A server can answer 100 requests a second and gets 60. Callers wait 1 s for an answer and "
       "make three attempts, with exponential backoff and jitter. The server stalls for 4 s. What "
       "do callers see 20 s later?",
       "",
       {"answers, as before", "nothing but timeouts"}},
      {"Now the callers never retry, and the stall comes early in a run of 30 s. What share of all "
       "calls is answered?",
       "%"},
      {"A browser calls a gateway, the gateway a service, the service a database. Each of these "
       "callers makes up to three attempts. The database is down. How many requests does it get "
       "for one click?",
       "requests"}};
  lab.breaks = {
      {"no-jitter", "all clients wait equally long: the course's sleep(2 ** attempt)"},
      {"never-closes", "the breaker stays open: the course's breaker is never told of a success"},
      {"unlimited", "any number of requests may wait, as with the course's async handler"},
      {"budget-per-call", "each call makes a new client, and with it a full budget"},
      {"every-layer", "each layer retries what the layer below it has retried"},
      {"closed-loop",
       "the load test has ten users who wait for their answers, so it slows down with the server"}};
  lab.runs = 25;
  lab.runs_least = 1;
  lab.runs_most = 500;
  lab.run = storms::run;
  return lab;
}

}  // namespace coterie::labs
