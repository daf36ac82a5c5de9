// Workers share a counter: in memory, at a server, or on three replicas. What does an increment
// cost, and who stops when a process dies? Numbers in place of the scores that Module 01, section 5,
// gives to tightly and loosely coupled systems.
#include <algorithm>
#include <bit>

#include <fmt/format.h>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/quantity.h"
#include "coterie/course/labs/26-coupling/counter.h"
#include "coterie/course/labs/26-coupling/real.h"
#include "coterie/course/labs/26-coupling/theory.h"

namespace coterie::labs {

namespace coupled {

namespace {

using lab::rounded_time;
using picture::Curve;

// A design as it was meant and as it was built, and what its trials showed.
struct Tried {
  std::string name;
  Design meant, built;
  lab::Sample per_ms = {};
  lab::Share stopped = {};
};

struct TriedRaft {
  Replicated replicated;
  double commit_s = 0;  // without a crash
  lab::Share stopped, paused;
  std::vector<double> pauses_s;
};

struct Trials {
  Tried memory, robust, server;
  TriedRaft raft = {};
};

Trials designs_of(const lab::Setup& setup) {
  const lab::Settings& settings = setup.settings;
  const auto workers = settings.whole<size_t>("workers");
  const double work = settings.duration("work").seconds(),
               turn = settings.duration("increment").seconds();
  const Duration round_trip = settings.duration("round-trip");
  const Design memory{.workers = workers, .away_s = work, .turn_s = turn, .lock = true};
  const Design server{
      .workers = workers, .away_s = work + round_trip.seconds(), .turn_s = turn, .server = true};
  Trials trials{{"shared memory", memory, memory},
                {"robust lock", memory, memory},
                {"one server", server, server}};
  trials.robust.meant.robust = true;
  trials.robust.built.robust = !setup.breaks("plain-lock");
  if (setup.breaks("work-in-lock")) {
    trials.memory.built.turn_s += work;
    trials.memory.built.away_s = 0;
  }
  if (setup.breaks("remote-lock")) {
    // The value travels to the worker, and the new one back with the release.
    trials.server.built.lock = true;
    trials.server.built.turn_s += round_trip.seconds();
  }
  trials.raft.replicated = {{.timeout = settings.duration("timeout"),
                             .delay = round_trip / 2,
                             .sync = settings.duration("sync"),
                             .seed = setup.seed},
                            setup.breaks("no-repair")};
  return trials;
}

void try_design(Tried& tried, uint64_t runs, Random& random) {
  for (uint64_t i = 0; i < runs; ++i) {
    const Trial trial = crash_one(tried.built, random);
    tried.per_ms.add(trial.per_second / 1e3);
    tried.stopped.add(trial.stopped);
  }
}

void try_raft(TriedRaft& tried, size_t workers, uint64_t runs, Random& random) {
  Replicated replicated = tried.replicated;
  const std::optional<Duration> undisturbed = next_commit(replicated, {});
  tried.commit_s = undisturbed->seconds();
  for (uint64_t i = 0; i < runs; ++i) {
    replicated.service.seed = random.next();
    const NodeId victim(1 + random.below(3 + workers));
    // The replicas keep nothing for a worker, so that its crash is no event to them.
    const auto pause = victim.value <= 3 ? next_commit(replicated, victim) : undisturbed;
    const bool paused = pause && *pause > replicated.service.timeout / 2;
    tried.stopped.add(!pause);
    tried.paused.add(paused);
    if (paused) tried.pauses_s.push_back(pause->seconds());
  }
}

std::string percent(const lab::Share& share) {
  return fmt::format("{:.0f} %", 100 * share.share());
}

double chance_of_leader(const Trials& trials) {
  return 1 / static_cast<double>(trials.server.meant.workers + 3);
}

picture::Plot crash_plot(const Trials& trials) {
  const TriedRaft& raft = trials.raft;
  const double end_s = 3 * raft.replicated.service.timeout.seconds();
  picture::Plot plot{
      fmt::format("One crash stops all for good: shared memory {}, one server {}, Raft {}",
                  percent(trials.memory.stopped), percent(trials.server.stopped),
                  percent(raft.stopped)),
      {"time since the crash", "ms"},
      {"runs in which nobody can count", "%", false, 0},
      {},
      {}};
  for (const Tried* tried : {&trials.memory, &trials.server}) {
    const double expected = 100 * chance_of_stop(tried->meant);
    plot.curves.push_back(
        {tried->name, Curve::Role::theory, {{0, expected}, {1e3 * end_s, expected}}});
    plot.curves.push_back({tried->name,
                           Curve::Role::measured,
                           {lab::point_of(1e3 * (end_s / 2), tried->stopped),
                            lab::point_of(1e3 * end_s, tried->stopped)}});
  }
  Curve measured{"Raft"}, theory{"Raft", Curve::Role::theory};
  for (int step = 0; step <= 60; ++step) {
    const double after_s = end_s * step / 60;
    theory.points.push_back(
        {1e3 * after_s,
         100 * chance_of_leader(trials) * chance_of_no_leader(raft.replicated.service, after_s)});
    if (step % 5 != 0) continue;
    lab::Share waiting = raft.stopped;
    for (const double pause_s : raft.pauses_s) waiting.hits += pause_s > after_s ? 1 : 0;
    measured.points.push_back(lab::point_of(1e3 * after_s, waiting));
  }
  plot.curves.insert(plot.curves.end(), {theory, measured});
  return plot;
}

picture::Plot scaling_plot(const Trials& trials, uint64_t runs, Random& random) {
  constexpr size_t workers_max = 256;
  picture::Plot plot{"", {"workers", "", true}, {"increments", "/ms", true}, {}, {}};
  for (const Tried* tried : {&trials.memory, &trials.server}) {
    Curve measured{tried->name}, theory{tried->name, Curve::Role::theory};
    for (size_t workers = 1; workers <= workers_max; workers *= 4) {
      Tried other{"", {}, tried->built};
      other.built.workers = workers;
      try_design(other, 1 + runs / (4 * workers), random);
      measured.points.push_back(lab::point_of(static_cast<double>(workers), other.per_ms));
    }
    Design design = tried->meant;
    for (design.workers = 1; design.workers <= workers_max;
         design.workers += std::max<size_t>(1, std::bit_floor(design.workers) / 4))
      theory.points.push_back(
          {static_cast<double>(design.workers), expected_per_second(design) / 1e3});
    plot.curves.insert(plot.curves.end(), {theory, measured});
  }
  plot.title =
      fmt::format("{} workers reach {} increments a ms in shared memory, and {} at a server",
                  workers_max, lab::rounded_number(plot.curves[1].points.back().y),
                  lab::rounded_number(plot.curves[3].points.back().y));
  return plot;
}

std::vector<lab::Row> rows_of(const Trials& trials) {
  const auto stops = [](const Tried& tried, const char* formula) {
    return simulated(tried.name + ": crashes that stop all", tried.stopped,
                     chance_of_stop(tried.meant), formula);
  };
  const auto rate = [](const Tried& tried) {
    return simulated(tried.name + ": increments", tried.per_ms,
                     expected_per_second(tried.meant) / 1e3, "/ms", "machine repairman: U / t");
  };
  const lab::RaftServiceOptions& service = trials.raft.replicated.service;
  return {stops(trials.memory, "it holds the lock: U / n"),
          lab::counted("... with a robust lock", trials.robust.stopped.hits, 0, "",
                       "the kernel releases it"),
          stops(trials.server, "it is the server: 1 / (n + 1)"),
          lab::counted("Raft: crashes that stop all", trials.raft.stopped.hits, 0, "",
                       "two of three are a majority"),
          simulated("... that make all pause", trials.raft.paused, chance_of_leader(trials),
                    "it is the leader: 1 / (n + 3)"),
          rate(trials.memory),
          rate(trials.server),
          example(lab::approximated("Raft: a commit takes", 1e3 * trials.raft.commit_s,
                                    1e3 * (service.delay * 2 + service.sync).seconds(), 1e-6, "ms",
                                    "a round trip and a sync"))};
}

lab::Table scores_table(const Trials& trials, double work_s) {
  const auto alone_s = [&](const Tried& tried) {
    return tried.built.away_s + tried.built.turn_s - work_s;
  };
  const auto line = [&](const Tried& tried, const char* processes,
                        const char* machine) -> std::vector<std::string> {
    return {tried.name, rounded_time(alone_s(tried)), processes, percent(tried.stopped), machine};
  };
  const Design& server = trials.server.meant;
  return {"In place of scores",
          {"", "an increment", "more processes", "crashes that stop all", "workers on"},
          {line(trials.memory, "0", "one machine"),
           line(trials.robust, "0", "one machine"),
           line(trials.server, "1", "any machine"),
           {"Raft", rounded_time(server.away_s - work_s + server.turn_s + trials.raft.commit_s),
            "3", percent(trials.raft.stopped), "any machine"}}};
}

lab::Outcome run(const lab::Setup& setup) {
  Trials trials = designs_of(setup);
  Random random(setup.seed);
  for (Tried* tried : {&trials.memory, &trials.robust, &trials.server})
    try_design(*tried, setup.runs, random);
  try_raft(trials.raft, trials.server.meant.workers, setup.runs, random);

  lab::Outcome outcome;
  outcome.rows = rows_of(trials);
  outcome.plots = {crash_plot(trials), scaling_plot(trials, setup.runs, random)};
  outcome.tables = {scores_table(trials, setup.settings.duration("work").seconds())};
  outcome.finding = fmt::format(
      "One process is killed at random. With a lock in shared memory all others stop for good in "
      "{} of the runs, "
      "with messages to one server in {}, and with three replicas in {}.",
      percent(trials.memory.stopped), percent(trials.server.stopped), percent(trials.raft.stopped));
  outcome.answers = {answer_from(outcome.row("shared memory: crashes that stop all")),
                     answer_from(outcome.row("one server: crashes that stop all")),
                     answer_from(outcome.row("... that make all pause"))};
  if (setup.story && setup.settings.is("story", "leader")) {
    outcome.story = leader_diagram(trials.raft.replicated);
  } else if (setup.story) {
    const Tried& shown = setup.settings.is("story", "lock") ? trials.memory : trials.robust;
    outcome.story = lock_diagram(shown.built, setup.seed);
  }
  if (setup.real) measure(setup, outcome);
  return outcome;
}

}  // namespace

}  // namespace coupled

lab::Lab coupling() {
  lab::Lab lab;
  lab.question = "Workers share a counter, and one process dies. Who else stops?";
  lab.summary = "shared memory, sockets and Raft: what an operation costs, what a crash does";
  lab.texts = "Module 01, 5";
  lab.rows = {"R6"};
  lab.parameters = {
      lab::whole("workers", "how many workers share the counter", 4, 2, 16),
      lab::duration("work", "how long a worker works between two increments, on average", "4us",
                    "1us", "1ms"),
      lab::duration("increment", "how long an increment occupies the counter, on average", "1us",
                    "1us", "1ms"),
      lab::duration("round-trip", "the time to another machine and back", "100us", "10us", "10ms"),
      lab::duration("sync", "how long a replica's disk takes to sync", "500us", "10us", "10ms"),
      lab::duration("timeout", "the minimum time that followers wait for a silent leader", "300ms",
                    "150ms", "5s"),
      lab::choice("story", "which crash the diagram shows", {"lock", "robust-lock", "leader"})};
  lab.key = "workers";
  lab.stops = {"2", "3", "4", "6", "8", "12", "16"};
  lab.scene = "story";
  lab.questions = {{"Four processes share a counter in memory. Each works for 4 µs, then holds the "
                    "counter's lock for 1 µs. One is killed at a random moment. How likely is it "
                    "that all the others stop for good?",
                    "%"},
                   {"Now they share nothing, and send messages to a server that keeps the counter. "
                    "One of the five processes is killed. How likely is it that all workers stop?",
                    "%"},
                   {"Now three Raft replicas keep the counter. One of the seven processes is "
                    "killed. How likely is it that all workers have to pause?",
                    "%"}};
  lab.breaks = {
      {"remote-lock",
       "the program for shared memory is moved to sockets as it is: lock, read, write, unlock"},
      {"work-in-lock", "a worker does its own work while it holds the lock in memory"},
      {"plain-lock", "the lock that was meant to be robust has the default attributes"},
      {"no-repair",
       "a replica died earlier and was never replaced, since everything kept working"}};
  lab.real = true;
  lab.runs = 3000;
  lab.runs_least = 100;
  lab.runs_most = 50'000;
  lab.run = coupled::run;
  return lab;
}

}  // namespace coterie::labs
