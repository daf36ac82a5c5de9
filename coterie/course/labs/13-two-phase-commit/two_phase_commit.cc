// A transfer between accounts on different machines must happen everywhere or nowhere. Each way to
// commit it meets a crash and a partition at each of its steps, and a checker judges the result.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/13-two-phase-commit/diagram.h"
#include "coterie/course/labs/13-two-phase-commit/experiments.h"
#include "coterie/course/labs/13-two-phase-commit/theory.h"

namespace coterie::labs {

namespace bank {

namespace {

using lab::counted;
using picture::Curve;

// One kind of failure, at each step in turn.
struct Sweep {
  std::vector<double> waits_s;  // in rising order
  uint64_t blocked = 0, split = 0;
};

struct Design {
  std::string name;
  uint64_t steps = 0;
  Sweep crash = {}, partition = {};
};

template <class Try>
Design examine(std::string name, const Given& given, Try try_failure) {
  Design design{std::move(name), try_failure(Failure{}).steps};
  for (const Failure::Kind kind : {Failure::Kind::crash, Failure::Kind::partition}) {
    Sweep& sweep = kind == Failure::Kind::crash ? design.crash : design.partition;
    for (uint64_t step = 1; step <= design.steps; ++step) {
      const Trial trial = try_failure(Failure{kind, step});
      sweep.waits_s.push_back(trial.undecided.seconds());
      sweep.blocked += trial.undecided >= given.repair ? 1 : 0;
      sweep.split += trial.violation.empty() ? 0 : 1;
    }
    std::stable_sort(sweep.waits_s.begin(), sweep.waits_s.end());
  }
  return design;
}

std::string longest_wait(const Design& design) {
  const double wait_s = design.crash.waits_s.back();
  return wait_s < 1 ? lab::spoken(wait_s * 1e3, "ms") : lab::spoken(wait_s, "s");
}

picture::Plot waits_plot(const Given& given, const std::vector<Design>& designs) {
  picture::Plot plot;
  plot.title = fmt::format(
      "A coordinator crash keeps accounts locked for up to {}, or {} if it is replicated",
      longest_wait(designs.front()), longest_wait(designs.back()));
  const double from_s = given.timeout.seconds() / 3;
  plot.x = {"time since the crash", "s", true, from_s, 1'000};
  plot.y = {"transfers still waiting", "%", false, 0, 100};
  plot.marks = {{given.repair.seconds(), "restart"}};
  for (const Design& design : designs) {
    Curve curve{design.name, Curve::Role::measured, {{from_s, 100}}, Curve::Shape::steps};
    uint64_t waiting = design.steps;
    for (const double wait_s : design.crash.waits_s) {
      if (wait_s > curve.points.back().x) curve.points.push_back({wait_s});
      curve.points.back().y =
          100 * static_cast<double>(--waiting) / static_cast<double>(design.steps);
    }
    plot.curves.push_back(std::move(curve));
  }
  return plot;
}

lab::Table failures_table(const std::vector<Design>& designs) {
  lab::Table table{
      "Steps at which a failure blocks the transfer or splits the decision",
      {"", "steps", "crash blocks", "crash splits", "partition blocks", "partition splits"}};
  for (const Design& design : designs) {
    table.lines.push_back({design.name});
    for (const uint64_t count : {design.steps, design.crash.blocked, design.crash.split,
                                 design.partition.blocked, design.partition.split})
      table.lines.back().push_back(std::to_string(count));
  }
  return table;
}

void add_failures(const Given& given, lab::Outcome& outcome) {
  const std::vector<Design> designs = {
      examine("two-phase", given,
              [&](Failure at) { return try_sites(Protocol::two_phase, given, at); }),
      examine("three-phase", given,
              [&](Failure at) { return try_sites(Protocol::three_phase, given, at); }),
      examine("replicated", given, [&](Failure at) { return try_groups(given, at); })};
  const Design &two = designs[0], &three = designs[1], &groups = designs[2];
  const uint64_t n = given.participants;
  outcome.plots.push_back(waits_plot(given, designs));
  outcome.tables.push_back(failures_table(designs));
  outcome.rows = {counted("two-phase: a crash blocks it at", two.crash.blocked, blocking_steps(n),
                          "steps", "n + 1"),
                  counted("... a failure splits it at", two.crash.split + two.partition.split, 0,
                          "steps", "atomicity"),
                  example(counted("... without a failure it takes", two.steps,
                                  two_phase_messages(n), "messages", "3n")),
                  counted("three-phase: a crash blocks or splits it at",
                          three.crash.blocked + three.crash.split, 0, "steps", "Skeen 1981"),
                  counted("... a partition splits it at", three.partition.split, splitting_steps(n),
                          "steps", "2n"),
                  example(counted("... with no failure it takes", three.steps,
                                  three_phase_messages(n), "messages", "5n")),
                  counted("replicated: a failure blocks or splits it at",
                          groups.crash.blocked + groups.crash.split + groups.partition.blocked +
                              groups.partition.split,
                          0, "steps", "a majority continues")};
  outcome.finding = fmt::format(
      "At {} of its {} steps, a crash of the coordinator blocks two-phase commit until the machine "
      "restarts. Three-phase commit decides within {}, but at {} of its {} steps a partition makes "
      "one side commit and the other abort. If each machine is replaced by a Raft group, the "
      "longest wait after a crash is {}.",
      two.crash.blocked, two.steps, longest_wait(three), three.partition.split, three.steps,
      longest_wait(groups));
  outcome.answers = {
      {two.crash.split == 0
           ? "they wait for up to " + longest_wait(two)
           : fmt::format("this faulty version splits the decision at {} of {} steps",
                         two.crash.split, two.steps),
       "either guess may be wrong", 2},
      {fmt::format("a partition splits it at {} of {} steps", three.partition.split, three.steps),
       "an unreachable node looks the same as a dead one", 1}};
}

void add_money(const Given& given, const lab::Setup& setup, lab::Outcome& outcome) {
  const Protocol chosen =
      setup.breaks("no-transaction") ? Protocol::plain_calls : Protocol::two_phase;
  lab::Table table{fmt::format("{} transfers, while {} of the messages are lost",
                               lab::number_text(static_cast<double>(setup.runs)),
                               lab::spoken(100 * given.loss, "%")),
                   {"", "done", "not done", "half done", "change of the total"}};
  const auto measure = [&](const char* name, Protocol protocol, bool crashes) {
    const Transfers all = run_transfers(protocol, given, setup.runs, crashes);
    table.lines.push_back({name, std::to_string(all.complete.hits),
                           std::to_string(setup.runs - all.complete.hits - all.half_done.hits),
                           std::to_string(all.half_done.hits),
                           all.vanished == 0 ? "none" : fmt::format("{:+}", -all.vanished)});
    return all;
  };
  const Transfers plain = measure("plain calls", Protocol::plain_calls, false);
  const Transfers calm = measure("two-phase", chosen, false);
  const Transfers crashing = measure("two-phase, a crash in each", chosen, true);
  measure("three-phase", Protocol::three_phase, false);
  const uint64_t n = given.participants;
  outcome.rows.push_back(counted("lost messages, crashes: two-phase, half done",
                                 calm.half_done.hits + crashing.half_done.hits, 0, "times",
                                 "atomicity"));
  outcome.rows.push_back(example(simulated("lost messages: plain calls, half done", plain.half_done,
                                           half_done(n, given.loss), "q - q^(2n-1)")));
  outcome.tables.push_back(std::move(table));
}

picture::Plot clocks_plot(const Given& given, const Reads& trusting, const Reads& waiting,
                          uint64_t count) {
  picture::Plot plot;
  plot.title = fmt::format(
      "With clocks up to {} ms off, {} of the reads miss a confirmed deposit; with commit wait {}",
      given.uncertainty_ms, lab::spoken(100 * trusting.stale.share(), "%"),
      lab::spoken(100 * waiting.stale.share(), "%"));
  plot.x = {"maximum clock error", "ms"};
  plot.y = {"reads that miss the deposit", "%", false, 0};
  Curve theory{"no commit wait", Curve::Role::theory}, without{theory.name}, with{"commit wait"};
  const int64_t unit_ms = std::max(given.delay.ms(), (given.uncertainty_ms + 19) / 20);
  for (int64_t units = 0; units <= 20; ++units) {
    Given other = given;
    other.uncertainty_ms = units * unit_ms;
    const auto x = static_cast<double>(other.uncertainty_ms);
    const double expected =
        ahead_by_more(replicated_commit_ms(given.delay.ms()), other.uncertainty_ms);
    theory.points.push_back({x, 100 * expected});
    if (units != 2 && units != 5 && units != 10 && units != 20) continue;
    with.points.push_back({x, 100 * read_after_commit(other, count).stale.share()});
    other.commit_wait = false;
    const lab::Share stale = read_after_commit(other, count).stale;
    without.points.push_back(lab::point_of(x, stale, expected));
  }
  plot.marks = {{static_cast<double>(given.uncertainty_ms), "this run"}};
  plot.curves = {std::move(theory), std::move(without), std::move(with)};
  return plot;
}

void add_clocks(const Given& given, uint64_t runs, lab::Outcome& outcome) {
  Given trusts_clocks = given;
  trusts_clocks.commit_wait = false;
  const Reads trusting = read_after_commit(trusts_clocks, runs / 5),
              waiting = read_after_commit(given, runs / 10);
  const int64_t delay_ms = given.delay.ms();
  outcome.rows.push_back(
      simulated("no commit wait: a read misses a deposit", trusting.stale,
                ahead_by_more(replicated_commit_ms(delay_ms), given.uncertainty_ms),
                "clocks differ by > 6d"));
  outcome.rows.push_back(counted("commit wait: a read misses a deposit", waiting.stale.hits, 0,
                                 "times", "external consistency"));
  outcome.rows.push_back(
      simulated("... and a commit then takes", waiting.commit_ms,
                static_cast<double>(with_commit_wait_ms(delay_ms, given.uncertainty_ms)), "ms",
                "max(6d, 2e + 1 ms)"));
  outcome.answers.push_back(answer_from(outcome.rows.back()));
  outcome.plots.push_back(clocks_plot(given, trusting, waiting, runs / 25));
}

lab::Outcome run(const lab::Setup& setup) {
  const lab::Settings& settings = setup.settings;
  const Given given{.participants = settings.whole<uint64_t>("accounts"),
                    .delay = milliseconds(settings.whole("delay")),
                    .timeout = settings.duration("timeout"),
                    .repair = settings.duration("repair"),
                    .loss = settings.real("loss"),
                    .uncertainty_ms = settings.whole("uncertainty"),
                    .seed = setup.seed,
                    .rolls_back = setup.breaks("rollback"),
                    .keeps_log = !setup.breaks("no-log"),
                    .replicas = setup.breaks("one-replica") ? 1u : 3u,
                    .commit_wait = !setup.breaks("no-wait")};
  lab::Outcome outcome;
  add_failures(given, outcome);
  add_money(given, setup, outcome);
  setup.at(0.5);
  add_clocks(given, setup.runs, outcome);
  if (setup.story) outcome.story = draw_transfer(given, settings.choice("story"));
  return outcome;
}

}  // namespace

}  // namespace bank

lab::Lab two_phase_commit() {
  lab::Lab lab;
  lab.question = "The coordinator dies in the middle of a transfer. Who may decide?";
  lab.summary = "all or nothing: two and three phases, commit between Raft groups, commit wait";
  lab.texts = "BEGINNER, fallacy 1; Comprehensive Introduction, 4.2; Smith";
  lab.rows = {"R39", "R63", "R141"};
  lab.parameters = {
      lab::duration("repair", "how long a crash or a partition lasts", "1m", "10s", "10m"),
      lab::whole("accounts", "how many accounts a transfer changes, each on its own machine", 2, 2,
                 6),
      lab::whole("delay", "how long each message takes", 1, 1, 10, "ms"),
      lab::duration("timeout", "how long a node waits for an answer or a silent leader", "300ms",
                    "100ms", "1s"),
      lab::real("loss", "the probability that a message is lost, in the table of transfers", "0.01",
                0, 0.3),
      lab::whole("uncertainty", "how far a clock may be off, either way", 7, 0, 250, "ms"),
      lab::choice("story", "what the diagram shows",
                  {"two-phase", "three-phase", "partition", "replicated"})};
  lab.key = "repair";
  lab.stops = {"10s", "20s", "30s", "1m", "2m", "5m", "10m"};
  lab.scene = "story";
  lab.questions = {
      {"Ann pays Ben 100. A third machine, the coordinator, first asks both banks whether they can "
       "make the transfer, and then tells them to commit or roll back. Both banks have said yes "
       "when the coordinator falls silent. They can talk to each other. What may they do?",
       "",
       {"commit, since both have said yes", "roll back after a timeout",
        "nothing: wait, with both accounts locked"},
       "roll back after a timeout"},
      {"Three-phase commit adds a round between the votes and the commit: the coordinator "
       "announces that everyone voted yes. The banks can then decide without it. What does that "
       "cost?",
       "",
       {"only more messages", "in a partition one may commit and the other abort",
        "in a partition both wait"}},
      {"Commits get timestamps from clocks that are up to 7 ms off. The messages of a commit take "
       "6 ms in total. How long must the commit take so that every later read sees it?",
       "ms"}};
  lab.breaks = {
      {"rollback",
       "a participant rolls back on a timeout after voting yes: the course's except NetworkError"},
      {"no-transaction", "the network is assumed to be reliable: deduct(), then add()"},
      {"no-log", "votes and decisions are kept in memory only"},
      {"one-replica", "each Raft group is a single machine"},
      {"no-wait", "every node assumes that its clock is exact, and confirms a commit immediately"}};
  lab.runs = 4'000;
  lab.runs_least = 50;
  lab.runs_most = 50'000;
  lab.run = bank::run;
  return lab;
}

}  // namespace coterie::labs
