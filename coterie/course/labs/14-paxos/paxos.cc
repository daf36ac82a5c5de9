// Which is the fastest of Multi-Paxos, Viewstamped Replication and Raft? None, while the leader
// lives. They differ in how they replace it, and in what they write to disk.
#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/14-paxos/duel.h"
#include "coterie/course/labs/14-paxos/experiments.h"
#include "coterie/course/labs/14-paxos/theory.h"

namespace coterie::labs {

namespace consensus {

namespace {

using lab::Row;
using picture::Curve;

struct Measured {
  Protocol protocol = Protocol::raft;
  Cost cost;
  Failovers failovers;
  AfterRestart restart;
};
using AllMeasured = std::array<Measured, protocols.size()>;

struct Duels {
  std::array<lab::Share, rounds_watched + 1> undecided;  // after so many rounds
  uint64_t with_two_values = 0;
};

double in_ms(Duration duration) { return 1e3 * duration.seconds(); }

Duels fight(Given given, Duration backoff, uint64_t runs, uint64_t seed) {
  given.backoff = backoff;
  Duels duels;
  for (uint64_t i = 0; i < runs; ++i) {
    const Duel one = duel(given, mix_seed(seed, i));
    for (size_t rounds = 0; rounds <= rounds_watched; ++rounds)
      duels.undecided[rounds].add(one.failed_rounds >= rounds);
    duels.with_two_values += one.values_chosen > 1 ? 1 : 0;
  }
  return duels;
}

void add_curves(const Duels& duels, Duration delay, Duration backoff, picture::Plot& plot) {
  Curve measured{backoff.ns == 0 ? "no backoff" : "backoff up to " + lab::spoken(backoff)};
  Curve expected{measured.name, Curve::Role::theory};
  for (size_t rounds = 0; rounds <= rounds_watched; ++rounds) {
    const double share = theory::undecided_after(rounds, in_ms(delay), in_ms(backoff));
    const lab::Share& seen = duels.undecided[rounds];
    const auto x = static_cast<double>(rounds);
    measured.points.push_back(lab::point_of(x, seen, share));
    expected.points.push_back({x, 100 * share});
  }
  plot.curves.insert(plot.curves.end(), {expected, measured});
}

// Returns what a duel without a backoff chooses.
lab::Answer add_duels(const Given& given, const lab::Setup& setup, lab::Outcome& outcome) {
  const Duration backoff = setup.settings.duration("backoff");
  const Duels duels = fight(given, given.backoff, setup.runs, mix_seed(setup.seed, 2));
  outcome.rows.push_back(simulated("two proposers: undecided after 2 rounds", duels.undecided[2],
                                   theory::undecided_after(2, in_ms(given.delay), in_ms(backoff)),
                                   "(d/B)^2"));
  outcome.rows.push_back(lab::counted("... duels that choose two values", duels.with_two_values, 0,
                                      "", "Lamport 2001, 2.2"));
  picture::Plot plot;
  plot.title = "Without a leader or a backoff, two proposers outbid each other for ever";
  plot.x = {"rounds"};
  plot.y = {"duels undecided", "%"};
  add_curves(duels, given.delay, backoff, plot);
  // Without a backoff nothing is random, and one duel is like all.
  const Duels hasty = fight(given, {}, 1, 1);
  if (backoff.ns > 0) add_curves(hasty, given.delay, {}, plot);
  outcome.plots.push_back(std::move(plot));
  const char* expected = "each outbids the other, round after round";
  if (hasty.undecided.back().hits == 0) return {"", expected, hasty.with_two_values > 0 ? 1 : 0};
  return {fmt::format("no value is chosen in {} rounds", rounds_watched), expected, 2};
}

void add_rows(const Given& given, const Measured& one, std::vector<Row>& rows) {
  const std::string name = name_of(one.protocol);
  for (Row row :
       {lab::counted(name + ": a command takes", one.cost.delays, 2, "delays", "one round trip"),
        lab::counted(name + ": its messages", one.cost.messages,
                     theory::messages_of_command(given.nodes), "", "2(n-1)")}) {
    row.example = one.protocol != Protocol::multi_paxos;
    rows.push_back(std::move(row));
  }
  const theory::Times times{in_ms(given.timeout), in_ms(given.heartbeat()), in_ms(given.delay)};
  if (one.protocol == Protocol::viewstamped) {
    rows.push_back(example(simulated(name + ": another leads after", one.failovers.replaced_ms,
                                     times.view_change(given.dead), "ms", "kT - h/2 + 3d")));
  } else {
    rows.push_back(simulated(name + ": a death is noticed after", one.failovers.noticed_ms,
                             times.first_random_timeout(given.nodes - given.dead), "ms",
                             "T + T/(n-k+1) - h/2 + d"));
  }
  rows.push_back(lab::counted(name + ": commands lost in a restart", one.restart.overwritten, 0, "",
                              "two majorities share a node"));
}

lab::Table comparison(const AllMeasured& all) {
  lab::Table table{"The same network, the same timeout", {""}};
  for (const Measured& one : all) table.head.push_back(name_of(one.protocol));
  const auto add = [&](const char* what, std::string (*cell)(const Measured&)) {
    table.lines.push_back({what, cell(all[0]), cell(all[1]), cell(all[2])});
  };
  add("message delays for a command",
      [](const Measured& one) { return std::to_string(one.cost.delays); });
  add("messages for it", [](const Measured& one) { return std::to_string(one.cost.messages); });
  add("writes to disk for it",
      [](const Measured& one) { return std::to_string(one.cost.disk_writes); });
  add("until a death is noticed",
      [](const Measured& one) { return lab::spoken(one.failovers.noticed_ms.mean(), "ms"); });
  add("from then until another leads", [](const Measured& one) {
    return lab::spoken(one.failovers.replaced_ms.mean() - one.failovers.noticed_ms.mean(), "ms");
  });
  add("a majority that needs a restarted node",
      [](const Measured& one) { return std::string(one.restart.goes_on ? "goes on" : "waits"); });
  return table;
}

Given given_by(const lab::Setup& setup) {
  const lab::Settings& settings = setup.settings;
  return {.nodes = settings.whole<size_t>("nodes"),
          .dead = settings.whole<size_t>("dead"),
          .delay = settings.duration("delay"),
          .timeout = settings.duration("timeout"),
          .backoff = setup.breaks("no-backoff") ? Duration() : settings.duration("backoff"),
          .prepares_each = setup.breaks("prepare-each"),
          .same_seed = setup.breaks("same-seed"),
          .forgets = setup.breaks("forget"),
          .own_value = setup.breaks("own-value")};
}

lab::Outcome run(const lab::Setup& setup) {
  const Given given = given_by(setup);
  lab::Outcome outcome;
  AllMeasured all;
  std::array<double, protocols.size()> outage_ms{};
  for (size_t i = 0; i < all.size(); ++i) {
    const Protocol protocol = protocols[i];
    all[i] = {protocol, cost_of_command(protocol, given),
              fail_over(protocol, given, setup.runs, mix_seed(setup.seed, 1)),
              restart_with_the_rest(protocol, given, setup.seed)};
    outage_ms[i] = all[i].failovers.replaced_ms.mean();
    add_rows(given, all[i], outcome.rows);
    setup.at(0.25 * static_cast<double>(i + 1));
  }
  const auto [shortest, longest] = std::minmax_element(outage_ms.begin(), outage_ms.end());
  outcome.plots = {timeline(given, setup.seed)};
  outcome.plots[0].title =
      fmt::format("They differ when a leader fails: that costs {:.0f} to {:.0f} ms on average",
                  *shortest, *longest);
  const lab::Answer without_backoff = add_duels(given, setup, outcome);
  outcome.tables = {comparison(all)};
  if (setup.story)
    outcome.story =
        (setup.settings.is("scene", "duel") ? tell_duel : side_by_side)(given, setup.seed);

  const std::string outages = fmt::format(
      "{:.0f} ms in Multi-Paxos, {:.0f} ms in Viewstamped Replication (VR) and {:.0f} ms in Raft",
      outage_ms[0], outage_ms[1], outage_ms[2]);
  const Cost& cost = all[0].cost;
  const bool alike = std::all_of(all.begin(), all.end(), [&](const Measured& one) {
    return one.cost.delays == cost.delays && one.cost.messages == cost.messages;
  });
  outcome.finding = fmt::format(
      "A command takes {} message delays and {} messages in {}; a dead leader is replaced after "
      "{}.",
      cost.delays, cost.messages, alike ? "all three" : "this Paxos", outages);
  outcome.answers = {answer_from(outcome.rows[0]),
                     {outages, "VR adds no random wait, but waits once for each dead node in line",
                      static_cast<size_t>(shortest - outage_ms.begin())},
                     without_backoff};
  return outcome;
}

std::string refuse(const lab::Settings& settings) {
  if (settings.whole("nodes") % 2 == 0) return "this lab needs an odd number of nodes: 3, 5 or 7";
  if (2 * settings.whole("dead") > settings.whole("nodes"))
    return fmt::format("a majority must survive: set nodes={}", 2 * settings.whole("dead") + 1);
  if (settings.duration("timeout") < settings.duration("delay") * 20)
    return "the timeout must be at least 20 times the delay";
  return "";
}

}  // namespace

}  // namespace consensus

lab::Lab paxos() {
  lab::Lab lab;
  lab.question = "Paxos, Viewstamped Replication or Raft: which is the fastest?";
  lab.summary = "three consensus protocols under the same faults; duelling proposers";
  lab.texts = "Smith; BEGINNER; Comprehensive Introduction";
  lab.rows = {"R102"};
  lab.parameters = {
      lab::duration("timeout", "the minimum time that a node waits for a silent leader", "300ms",
                    "20ms", "10s"),
      lab::duration("delay", "how long each message takes", "10ms", "100us", "200ms"),
      lab::whole("nodes", "how many nodes each protocol runs on", 3, 3, 7),
      lab::whole("dead", "how many nodes die at once: the leader and the nodes after it", 1, 1, 3),
      lab::duration("backoff", "an outbid proposer waits for a random time up to this", "20ms",
                    "0s", "1s"),
      lab::choice("scene", "what the diagram shows", {"side-by-side", "duel"})};
  lab.key = "timeout";
  lab.stops = {"200ms", "250ms", "300ms", "350ms", "400ms", "500ms", "600ms"};
  lab.scene = "scene";
  lab.questions = {
      {"A Raft leader commits a command in 2 message delays: to the followers and back. Paxos has "
       "two phases. How many delays does an established Multi-Paxos leader need for a command?",
       "delays"},
      {"The leader of three nodes dies. In each protocol the others wait at least 300 ms for it. "
       "Which protocol has a new leader first?",
       "",
       {"Multi-Paxos", "Viewstamped Replication", "Raft"}},
      {"Paxos without a leader: two nodes propose at the same moment, and each tries again as soon "
       "as the other outbids it with a higher proposal number. Nothing fails, and all messages "
       "take the same time. Which value is chosen?",
       "",
       {"one of the values", "both", "nothing, ever"}}};
  lab.breaks = {
      {"prepare-each", "Paxos runs both phases for every command, as it is first taught"},
      {"no-backoff", "a proposer that is outbid tries again at once"},
      {"own-value", "a proposer counts the promises, and does not read what they report"},
      {"forget", "a node restarts as if it were new: no disk in Paxos and Raft, no recovery in VR"},
      {"same-seed", "all nodes are copies of one image, and draw the same random timeouts"}};
  lab.runs = 1000;
  lab.runs_least = 40;
  lab.runs_most = 100'000;
  lab.run = consensus::run;
  lab.refuse = consensus::refuse;
  return lab;
}

}  // namespace coterie::labs
