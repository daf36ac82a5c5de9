// What a release costs. A bad one costs by how much traffic it gets until it is taken back, and a
// rolling update limits that far less than it seems to. A good one still fails requests, if servers
// are not drained or if old readers meet what it writes.
#include <algorithm>
#include <cmath>
#include <map>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/29-rollouts/rollout.h"
#include "coterie/course/labs/29-rollouts/sites.h"
#include "coterie/course/labs/29-rollouts/theory.h"
#include "coterie/course/labs/29-rollouts/versions.h"

namespace coterie::labs {

namespace deploy {
namespace {

using lab::Row;
using picture::Curve;

constexpr Strategy strategies[] = {Strategy::all_at_once, Strategy::rolling, Strategy::blue_green,
                                   Strategy::canary};

std::string name_of(Strategy strategy) {
  constexpr const char* names[] = {"all at once", "rolling", "blue-green", "canary"};
  return names[static_cast<size_t>(strategy)];
}

Options options_of(const lab::Settings& settings) {
  return {.servers = settings.whole<uint32_t>("servers"),
          .rate = settings.whole<uint32_t>("rate"),
          .bug = settings.real("bug") / 100,
          .alarm = settings.whole<uint32_t>("alarm"),
          .restart = settings.duration("restart"),
          .reaction = settings.duration("reaction"),
          .bake = settings.duration("bake")};
}

Mistakes mistakes_of(const lab::Setup& setup) {
  return {setup.breaks("no-drain"), setup.breaks("stop-blue"), setup.breaks("fleet-average")};
}

struct Runs {
  lab::Sample failures, lasted_s;
  lab::Share promoted;
  std::vector<uint64_t> by_second;  // failures, of all runs together
};
using ByStrategy = std::map<Strategy, Runs>;

Runs repeat(const lab::Setup& setup, Strategy strategy, const Options& options, uint64_t times) {
  Runs runs;
  for (uint64_t i = 0; i < times; ++i) {
    const Rollout one = roll_out(strategy, options, mistakes_of(setup), mix_seed(setup.seed, i));
    runs.failures.add(static_cast<double>(one.failures.size()));
    runs.lasted_s.add(one.lasted.seconds());
    runs.promoted.add(one.promoted);
    runs.by_second.resize(
        std::max(runs.by_second.size(), static_cast<size_t>(one.lasted.seconds()) + 1));
    for (const Instant at : one.failures) runs.by_second[at.ns / seconds(1).ns] += 1;
  }
  return runs;
}

picture::Plot failures_plot(const ByStrategy& seen) {
  const auto mean = [&](Strategy strategy) { return seen.at(strategy).failures.mean(); };
  picture::Plot plot;
  plot.title =
      fmt::format("A rolling update fails {:.0f} requests, blue-green {:.0f}, a canary {:.0f}",
                  mean(Strategy::rolling), mean(Strategy::blue_green), mean(Strategy::canary));
  plot.x = {"time since the rollout began", "s"};
  plot.y = {.label = "failed requests so far, mean of the runs", .low = 0};
  size_t length = 0;
  for (const auto& [strategy, runs] : seen) length = std::max(length, runs.by_second.size());
  const size_t step = length / 120 + 1;
  for (const auto& [strategy, runs] : seen) {
    Curve curve{name_of(strategy), Curve::Role::measured, {}, Curve::Shape::line};
    lab::Share failed{0, runs.failures.count()};
    for (size_t second = 0; second < length + step; ++second) {
      if (second % step == 0) curve.points.push_back({static_cast<double>(second), failed.share()});
      if (second < runs.by_second.size()) failed.hits += runs.by_second[second];
    }
    plot.curves.push_back(std::move(curve));
  }
  return plot;
}

picture::Plot bugs_plot(const lab::Setup& setup, Options options) {
  picture::Plot plot;
  plot.x = {"requests that the new version fails", "%", true};
  plot.y = {.label = "failed requests, with a canary", .low = 0};
  plot.marks = {{100 * options.bug, "as set"}};
  Curve measured{"canary"}, theory{"canary", Curve::Role::theory};
  for (const double percent : {2, 3, 4, 5, 6, 7, 8, 10, 12, 14, 17, 20, 25, 30, 40, 50}) {
    options.bug = percent / 100;
    theory.points.push_back({percent, expect_failures(Strategy::canary, options).mean});
    if (theory.points.size() % 2 == 1) continue;
    const Runs runs = repeat(setup, Strategy::canary, options, setup.runs / 4);
    measured.points.push_back(lab::point_of(percent, runs.failures));
    if (percent != 5) continue;
    plot.title =
        fmt::format("A bug in 5 % of the requests passes the canary in {:.0f} % of the runs",
                    100 * runs.promoted.share());
  }
  plot.curves = {std::move(theory), std::move(measured)};
  return plot;
}

// The theory has an even flow where round robin has turns, so the alarm may be off by one round and
// each step by a request. And a canary that rarely passes costs a whole rolling update when it does.
Row failures_row(Strategy strategy, const Options& options, const lab::Sample& failures) {
  const lab::Moments expected = expect_failures(strategy, options);
  const auto runs = static_cast<double>(failures.count());
  Row row = simulated(name_of(strategy) + ": failed requests", failures, expected, "",
                      "k + b r x exposure");
  row.claim = Row::Claim::near;
  row.tolerance =
      4 * row.standard_error + (strategy == Strategy::all_at_once ? 2 : 0) + options.bug;
  if (strategy == Strategy::all_at_once || strategy == Strategy::blue_green) return row;
  const Duration round = seconds(options.servers) / options.rate;
  Options later = options;
  later.reaction = options.reaction + round;
  later.bake = options.bake - round;
  row.tolerance += std::fabs(expect_failures(strategy, later).mean - expected.mean) +
                   options.bug * options.servers;
  if (strategy == Strategy::canary)
    row.tolerance += expect_failures(Strategy::rolling, options).mean / runs;
  return row;
}

void add_good_release(const lab::Setup& setup, Options options, const ByStrategy& bad,
                      lab::Outcome& outcome) {
  options.bug = 0;
  lab::Table table{"A release with the bug, and one without",
                   {"", "bad: failed", "undone after", "good: failed", "done after", "machines",
                    "fewest serving"}};
  for (const auto& [strategy, runs] : bad) {
    const Rollout good = roll_out(strategy, options, mistakes_of(setup), setup.seed);
    table.lines.push_back({name_of(strategy), fmt::format("{:.0f}", runs.failures.mean()),
                           fmt::format("{:.0f} s", runs.lasted_s.mean()),
                           fmt::to_string(good.failures.size()),
                           fmt::format("{:.0f} s", good.lasted.seconds()),
                           fmt::to_string(good.running_most), fmt::to_string(good.serving_least)});
    if (strategy != Strategy::rolling) continue;
    outcome.rows.push_back(lab::counted("a good release, rolling: failed requests",
                                        good.failures.size(), 0, "", "servers are drained"));
  }
  outcome.tables.push_back(std::move(table));
}

void add_versions(const lab::Setup& setup, uint32_t servers, lab::Outcome& outcome) {
  const Gate gate = setup.breaks("one-step")            ? Gate::none
                    : setup.breaks("one-administrator") ? Gate::own_servers
                                                        : Gate::all_readers;
  const Upgrade hasty = observe_upgrade(Gate::none, servers, setup.runs, setup.seed);
  Upgrade gated = observe_upgrade(gate, servers, setup.runs, setup.seed);
  outcome.rows.push_back(
      example(simulated("a field renamed at once: the shop's failed reads", hasty.shop_failures,
                        (servers - 2) / (6.0 * (servers - 1)), "(n-2)/(6(n-1))")));
  outcome.answers.push_back(answer_from(outcome.rows.back()));
  outcome.rows.push_back(lab::counted("a field renamed later: the shop's failed reads",
                                      gated.shop_failures.hits, 0, "", "readers go first"));
  outcome.rows.push_back(lab::counted("... another team's failed reads",
                                      gated.billing_failures.hits, 0, "", "all readers are asked"));
  outcome.tables.push_back(std::move(gated.changes));
  if (!setup.story) return;
  const std::string& scene = setup.settings.choice("diagram");
  outcome.story = draw_upgrade(scene == "at-once"          ? Gate::none
                               : scene == "after-the-shop" ? Gate::own_servers
                                                           : gate);
}

void add_sites(const lab::Setup& setup, lab::Outcome& outcome) {
  const auto sites = setup.settings.whole<uint32_t>("sites");
  const double load = setup.settings.real("load") / 100;
  lab::Table table{
      fmt::format("One of {} sites at {} load is drained", sites, lab::spoken(100 * load, "%")),
      {"", "moved", "load of the others", "sessions refused"}};
  const auto refused_percent = [&](const char* name, bool careful) {
    const SiteDrain drain = drain_site(sites, load, careful);
    table.lines.push_back({name, fmt::format("{} %", drain.moved_percent),
                           lab::spoken(100 * drain.busiest, "%"),
                           fmt::format("{:.1f} %", 100 * drain.refused)});
    return 100 * drain.refused;
  };
  Row whole =
      lab::bounded("a site drained completely: sessions refused", Row::Claim::near,
                   refused_percent("completely", false),
                   100 * std::max(0.0, 1 - (sites - 1) / (sites * load)), "%", "1 - (s-1)/(s u)");
  whole.tolerance = 0.3;  // sessions are whole
  outcome.answers.push_back(answer_from(whole));
  outcome.rows.push_back(example(std::move(whole)));
  outcome.rows.push_back(
      lab::bounded("a site drained in steps: sessions refused", Row::Claim::equal,
                   refused_percent("while the others have room", !setup.breaks("blind-drain")), 0,
                   "%", "each step must fit"));
  outcome.tables.push_back(std::move(table));
}

lab::Outcome run(const lab::Setup& setup) {
  const Options options = options_of(setup.settings);
  lab::Outcome outcome;
  ByStrategy seen;
  for (const Strategy strategy : strategies) {
    seen[strategy] = repeat(setup, strategy, options, setup.runs);
    outcome.rows.push_back(failures_row(strategy, options, seen[strategy].failures));
  }
  setup.at(0.5);
  const double rolling = seen[Strategy::rolling].failures.mean(),
               blue_green = seen[Strategy::blue_green].failures.mean();
  outcome.answers = {{fmt::format("rolling {:.0f}, blue-green {:.0f}", rolling, blue_green), "",
                      rolling < blue_green ? 0 : 1}};
  outcome.plots = {failures_plot(seen), bugs_plot(setup, options)};
  add_good_release(setup, options, seen, outcome);
  add_versions(setup, options.servers, outcome);
  add_sites(setup, outcome);
  outcome.finding = fmt::format(
      "Replacing one server at a time fails {:.0f} requests, and switching all traffic to new "
      "servers fails {:.0f}; trying the release on one canary server first fails {:.0f}.",
      rolling, blue_green, seen[Strategy::canary].failures.mean());
  return outcome;
}

}  // namespace
}  // namespace deploy

lab::Lab rollouts() {
  lab::Lab lab;
  lab.question = "The new version has a bug. How many requests hit it?";
  lab.summary = "rolling, blue-green, canary; versions that must work together; draining a site";
  lab.texts = "Smith; BEGINNER, fallacy 6; Module 01, 3.2";
  lab.rows = {"R31", "R78", "R142"};
  lab.parameters = {
      lab::whole("servers", "how many servers get the new version", 10, 2, 30),
      lab::whole("rate", "how many requests a second all servers get together", 10, 5, 50),
      lab::real("bug", "the share of its requests that the new version fails", "20", 1, 50, "%"),
      lab::whole("alarm", "how many failed requests raise the alarm", 10, 1, 30),
      lab::duration("reaction", "the time from the alarm until the rollback begins", "60s", "1s",
                    "5m"),
      lab::duration("restart", "the time from draining a server until it serves again", "10s", "2s",
                    "30s"),
      lab::duration("bake", "how long the canary is watched", "2m", "10s", "10m"),
      lab::whole("sites", "how many data centres there are; one is drained", 3, 2, 10),
      lab::real("load", "the load of each data centre before one is drained", "75", 10, 100, "%"),
      lab::choice("diagram", "when the field is renamed in the space-time diagram",
                  {"at-once", "after-the-shop", "after-all-readers"})};
  lab.key = "reaction";
  lab.stops = {"1s", "10s", "20s", "30s", "45s", "60s", "90s"};
  lab.scene = "diagram";
  lab.questions = {
      {"A new version fails one request in five. Ten failures raise an alarm, and a "
       "minute later somebody rolls back. Ten servers get ten requests a second in all, "
       "and a restart takes 10 s. Which fails fewer requests?",
       "",
       {"rolling: one server after the other",
        "blue-green: all traffic to ten new servers at once"}},
      {"Another release has no bug. It renames a field of the orders: it writes the new name and "
       "reads both, while the old version knows only the old name. During its rolling update each "
       "new order is read by a random server. What share of these reads fails?",
       "%"},
      {"Three data centres run at 75 % of their capacity. One is drained for maintenance: all its "
       "sessions move to the other two. What share of all sessions is refused?",
       "%"}};
  lab.breaks = {
      {"one-administrator",
       "the new format is written once our own servers know it: fallacy 6, \"there is one "
       "administrator\""},
      {"one-step", "a server writes the new format as soon as it is upgraded"},
      {"fleet-average", "the canary passes if under 5 % of the requests to all servers fail"},
      {"stop-blue", "the old servers are stopped right after the switch, to save money"},
      {"no-drain", "a server is stopped while it has open requests"},
      {"blind-drain", "a site is drained without checking the load of the others"}};
  lab.runs = 240;
  lab.runs_least = 8;
  lab.runs_most = 5'000;
  lab.run = deploy::run;
  return lab;
}

}  // namespace coterie::labs
