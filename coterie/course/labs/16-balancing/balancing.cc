// Equal shares are not an equal load: one slow server sets the tail latency of a half idle fleet.
// Policies that count outstanding requests avoid it, and have weaknesses of their own: old counts,
// and servers that fail quickly.
#include <algorithm>
#include <cmath>
#include <map>

#include <fmt/format.h>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/16-balancing/episodes.h"
#include "coterie/course/labs/16-balancing/fleet.h"
#include "coterie/course/labs/16-balancing/real.h"
#include "coterie/course/labs/16-balancing/theory.h"

namespace coterie::labs {

namespace fleet {
namespace {

using balance::Policy;
using lab::Row;
using lab::spoken;
using picture::Curve;
using ByPolicy = std::map<Policy, Observed>;

Options options_of(const lab::Setup& setup, Policy policy) {
  Options options;
  options.pool.policy = policy;
  options.servers = setup.settings.whole<uint32_t>("servers");
  options.slowdown = setup.settings.real("slowdown");
  options.load = setup.settings.real("load") / 100;
  options.room = setup.settings.whole<uint32_t>("room");
  options.knows_speeds = !setup.breaks("homogeneous");
  if (setup.breaks("per-connection")) options.connections = options.servers + 2;
  if (setup.breaks("stale-counts")) options.report_interval = milliseconds(200);
  if (setup.breaks("unbounded")) options.pool.bound_percent = 0;
  if (!setup.breaks("no-slow-start")) options.pool.slow_start = slow_start;
  return options;
}

constexpr uint64_t runs_least = 3'200;

// Round robin gets more: near the slow server's limit its percentile varies most from run to run.
uint64_t requests_for_a_point(const lab::Setup& setup, Policy policy) {
  return 200 + (setup.runs - runs_least) / (policy == Policy::round_robin ? 1 : 12);
}

picture::Plot loads_plot(const lab::Setup& setup, const ByPolicy& seen) {
  const Options set = options_of(setup, Policy::round_robin);
  picture::Plot plot;
  plot.title = fmt::format(
      "At {} load the 99th percentile is {:.0f} ms with round robin, {:.0f} ms with least "
      "connections",
      spoken(100 * set.load, "%"), seen.at(Policy::round_robin).p99_ms(),
      seen.at(Policy::least_connections).p99_ms());
  plot.x = {"load, as a share of total capacity", "%"};
  plot.y = {.label = "99th percentile of response time", .unit = "ms", .low = 0};
  plot.marks = {{100 * set.load, "this run"}};
  plot.curves = {{policy_name(Policy::round_robin), Curve::Role::theory}};
  for (int percent = 10; percent <= 90; percent += 2) {
    const auto theory =
        StaticTheory::round_robin(set.servers, set.slowdown, percent / 100.0, set.room);
    plot.curves[0].points.push_back({1.0 * percent, work_ms * theory.quantile(0.99)});
  }
  for (const Policy policy : {Policy::round_robin, Policy::random_two, Policy::least_connections}) {
    Options options = options_of(setup, policy);
    plot.curves.push_back({policy_name(policy)});
    for (uint32_t percent = 10; percent <= 90; percent += 10) {
      options.load = percent / 100.0;
      const Observed point =
          observe(options, requests_for_a_point(setup, policy), mix_seed(setup.seed, percent));
      plot.curves.back().points.push_back({1.0 * percent, point.p99_ms()});
    }
  }
  return plot;
}

// With equal servers, a high load and unlimited room, so that only the age of the counts matters.
picture::Plot staleness_plot(const lab::Setup& setup) {
  picture::Plot plot;
  plot.x = {"interval between load reports", "ms", true};
  plot.y = {.label = "mean response time, equal servers at 90 % load", .unit = "ms", .low = 0};
  for (const Policy policy :
       {Policy::weighted_random, Policy::random_two, Policy::least_connections}) {
    Options options = options_of(setup, policy);
    options.slowdown = 1;
    options.load = 0.9;
    options.room = UINT32_MAX;
    const bool blind = policy == Policy::weighted_random;
    Curve curve{blind ? "random, without counts" : policy_name(policy),
                blind ? Curve::Role::theory : Curve::Role::measured};
    for (const int interval_ms : {3, 10, 30, 100, 300}) {
      options.report_interval = milliseconds(interval_ms);
      const double mean_ms = blind
                                 ? work_ms / (1 - options.load)
                                 : observe(options, requests_for_a_point(setup, policy), setup.seed)
                                       .response_ms.mean();
      curve.points.push_back({1.0 * interval_ms, mean_ms});
    }
    plot.curves.push_back(std::move(curve));
  }
  plot.title = fmt::format(
      "With counts up to 300 ms old, least connections takes {:.0f} ms and random two {:.0f} ms",
      plot.curves[2].points.back().y, plot.curves[1].points.back().y);
  return plot;
}

picture::Plot downtime_plot(const Downtime& weighted, const Downtime& least) {
  picture::Plot plot;
  plot.title = fmt::format(
      "Until the failure is detected, least connections sends a dead server {:.0f} % of all "
      "requests",
      100 * least.unnoticed.share());
  plot.x = {.label = "time", .unit = "s", .high = episode_length.seconds()};
  plot.y = {.label = "requests sent to that server", .unit = "%", .low = 0};
  plot.marks = {{down_at.seconds(), "down"}, {up_at.seconds(), "up"}};
  plot.curves = {{policy_name(Policy::weighted_round_robin), Curve::Role::measured,
                  weighted.percent, Curve::Shape::steps},
                 {policy_name(Policy::least_connections), Curve::Role::measured, least.percent,
                  Curve::Shape::steps}};
  return plot;
}

lab::Table policies_table(const lab::Setup& setup, const ByPolicy& seen) {
  lab::Table table{setup.breaks("homogeneous")
                       ? "No policy is told which server is slow"
                       : "Only the weighted policies are told which server is slow",
                   {"", "mean", "99th percentile", "refused", "sent to the slow server"}};
  for (const auto& [policy, one] : seen) {
    table.lines.push_back({policy_name(policy), spoken(one.response_ms.mean(), "ms"),
                           fmt::format("{:.0f} ms", one.p99_ms()),
                           fmt::format("{:.2f} %", one.refused_percent.mean()),
                           fmt::format("{:.1f} %", 100 * one.to_slow_server.share())});
  }
  return table;
}

// Taking turns is not random: a share is off by at most one request at each end of the count, plus
// `points` percentage points for inexact weights.
Row share_in_turn(std::string name, const lab::Share& share, double expected, double points,
                  std::string formula) {
  Row row = simulated(std::move(name), share, expected, std::move(formula));
  row.standard_error = 0;
  return within(std::move(row),
                share.count == 0 ? 0 : 200 / static_cast<double>(share.count) + points);
}

void add_static_rows(const lab::Setup& setup, const ByPolicy& seen, std::vector<Row>& rows) {
  const Options set = options_of(setup, Policy::round_robin);
  const Observed &plain = seen.at(Policy::round_robin),
                 &weighted = seen.at(Policy::weighted_round_robin);
  const auto in_turn = StaticTheory::round_robin(set.servers, set.slowdown, set.load, set.room);
  const auto by_chance =
      StaticTheory::weighted_random(set.servers, set.slowdown, set.load, set.room);
  // The tolerances of the first two rows were chosen by experiment.
  // Refusals come in bursts, and a run may see none of a rare kind: its error then says too little.
  const double bursts = 100.0 * 4 * set.room / static_cast<double>(setup.runs);
  rows.push_back(within(simulated("round robin: refused", plain.refused_percent,
                                  100 * in_turn.refused(), "%", "E_n/M/1/K queues"),
                        5 * plain.refused_percent.standard_error() + bursts));
  rows.back().fitted = true;
  // Batches of a short run are not quite independent, since a long queue changes slowly.
  const double mean_ms = work_ms * in_turn.mean();
  const double memory = 1.0 * set.servers * set.room * set.room / static_cast<double>(setup.runs);
  rows.push_back(within(
      simulated("... mean response time", plain.response_ms, mean_ms, "ms", "E_n/M/1/K queues"),
      5 * plain.response_ms.standard_error() + mean_ms * std::min(memory / 2, 0.5)));
  rows.back().fitted = true;
  // Weights of 1,000 or more are rounded to integers, a relative error e <= 1/2000. That moves a
  // share p by p (1 - p) e, which is at most e / 4.
  constexpr double rounding_points = 100.0 / 2000 / 4;
  rows.push_back(share_in_turn("weighted round robin: to the slow one", weighted.to_slow_server,
                               1 / (1 + (set.servers - 1) * set.slowdown), rounding_points,
                               "1/(1+(n-1)s)"));
  rows.push_back(simulated("... mean response time, against random", weighted.response_ms,
                           work_ms * by_chance.mean(), "ms", "M/M/1/K queues"));
  rows.back().claim = Row::Claim::at_most;
}

void add_dynamic_rows(const lab::Setup& setup, const ByPolicy& seen, std::vector<Row>& rows) {
  rows.push_back(lab::counted("least connections: sent past an idle server",
                              seen.at(Policy::least_connections).waited_beside_idle, 0, "",
                              "an idle server has the fewest"));
  Options many = options_of(setup, Policy::random_two);
  many.servers = 50;
  many.slowdown = 1;
  many.load = 0.7;
  many.room = 100;
  const lab::Sample response = observe(many, setup.runs, setup.seed).response_ms;
  const double limit_ms = work_ms * supermarket_response(many.load);
  rows.push_back(within(simulated("random two, 50 equal servers at 70 %: mean", response, limit_ms,
                                  "ms", "Mitzenmacher 2001"),
                        5 * response.standard_error() + 0.03 * limit_ms));
  rows.back().fitted = true;  // the formula is for infinitely many servers; 3 % for 50 is a guess
  rows.push_back(lab::counted("bounded hashing: sent above the bound",
                              seen.at(Policy::bounded_hash).above_bound, 0, "",
                              "125 % of the mean"));
}

// Returns the answer to the question about a dead server.
lab::Answer add_downtime(const lab::Setup& setup, lab::Outcome& outcome) {
  const bool checks = !setup.breaks("no-health-checks");
  const Options set = options_of(setup, Policy::least_connections);
  const Downtime least = observe_downtime(set, checks, setup.seed);
  const Downtime weighted =
      observe_downtime(options_of(setup, Policy::weighted_round_robin), checks, setup.seed);
  outcome.plots.push_back(downtime_plot(weighted, least));
  outcome.rows.push_back(
      lab::bounded("a dead server: gets requests for", Row::Claim::at_most,
                   static_cast<double>(least.chosen_for.ms()),
                   static_cast<double>((probe_interval * failed_probes + probe_timeout).ms()), "ms",
                   "3 probes and a timeout"));
  outcome.rows.push_back(share_in_turn("... its share in the first second back", weighted.starting,
                                       slow_start_share(set.servers), 0.15,
                                       "weight from 0.1 to 1"));
  outcome.rows.back().fitted = true;  // the 0.15 points were chosen by experiment
  const size_t choice = least.unnoticed.hits == 0                      ? 0
                        : least.unnoticed.hits > least.most_to_another ? 2
                                                                       : 1;
  return {fmt::format("{:.0f} %, as one of {} servers", 100 * least.unnoticed.share(), set.servers),
          "it never has an open request", choice};
}

lab::Outcome run(const lab::Setup& setup) {
  ByPolicy seen;
  for (const Policy policy :
       {Policy::round_robin, Policy::weighted_round_robin, Policy::weighted_random,
        Policy::least_connections, Policy::random_two, Policy::bounded_hash})
    seen[policy] = observe(options_of(setup, policy), setup.runs, setup.seed);
  setup.at(0.6);

  lab::Outcome outcome;
  outcome.plots = {loads_plot(setup, seen), staleness_plot(setup)};
  outcome.tables = {policies_table(setup, seen)};
  add_static_rows(setup, seen, outcome.rows);
  add_dynamic_rows(setup, seen, outcome.rows);
  const lab::Answer dead_server = add_downtime(setup, outcome);
  outcome.answers = {answer_from(outcome.rows[0]), dead_server};

  const Options set =
      options_of(setup, setup.settings.is("diagram", "round-robin") ? Policy::round_robin
                                                                    : Policy::least_connections);
  if (setup.story) outcome.story = draw_requests(set, setup.seed);
  if (setup.real) measure_processes(set, seconds(2), setup.seed, outcome);
  const Observed &plain = seen.at(Policy::round_robin), &least = seen.at(Policy::least_connections);
  outcome.finding = fmt::format(
      "Although {} of the capacity is unused, {:.1f} % of the requests are refused with round "
      "robin, and one response in a hundred takes over {:.0f} ms. With least connections the "
      "figures are {:.1f} % and {:.0f} ms.",
      spoken(100 - 100 * set.load, "%"), plain.refused_percent.mean(), plain.p99_ms(),
      least.refused_percent.mean(), least.p99_ms());
  return outcome;
}

}  // namespace
}  // namespace fleet

lab::Lab balancing() {
  lab::Lab lab;
  lab.question = "One server in ten is slower. What does an equal share cost?";
  lab.summary =
      "load balancing: round robin, weights, least connections, random two, health checks";
  lab.texts = "Comprehensive Introduction, 11.2; Smith; BEGINNER, fallacy 8";
  lab.rows = {"R113", "R114", "R115"};
  lab.parameters = {
      lab::whole("servers",
                 "how many servers are behind the balancer; a request takes 10 ms on average", 10,
                 2, 32),
      lab::real("slowdown", "how many times as long the slow server takes", "3", 1, 10),
      lab::real("load", "the load, as a share of the total capacity of the servers", "50", 10, 90,
                "%"),
      lab::whole("room", "how many requests a server holds before it refuses more", 10, 2, 50),
      lab::choice("diagram", "the policy in the space-time diagram",
                  {"round-robin", "least-connections"})};
  lab.key = "slowdown";
  lab.stops = {"1", "1.25", "1.5", "2", "2.5", "3", "4"};
  lab.scene = "diagram";
  lab.questions = {
      {"Ten servers take 467 requests a second in turn (round robin). Nine can serve 100 a second, "
       "one only 33. A server holding 10 requests refuses more. What share is refused?",
       "%"},
      {"The balancer now chooses the server with the fewest open requests (least connections). One "
       "server dies, and connections to it are refused immediately. How many requests is it sent?",
       "",
       {"none", "its usual share", "more than any other"}}};
  lab.breaks = {
      {"homogeneous", "all servers get the same weight: fallacy 8, \"the network is homogeneous\""},
      {"no-health-checks", "the list of servers never changes, as in the course's LoadBalancer"},
      {"per-connection",
       "a server is chosen once for each connection, and a few clients keep their connections "
       "open"},
      {"stale-counts", "the balancer relies on loads that the servers report every 200 ms"},
      {"unbounded", "a key always goes to its own server, however popular it is"},
      {"no-slow-start", "a recovered server gets its full share immediately"}};
  lab.real = true;
  lab.runs = 60'000;
  lab.runs_least = fleet::runs_least;
  lab.runs_most = 1'000'000;
  lab.run = fleet::run;
  return lab;
}

}  // namespace coterie::labs
