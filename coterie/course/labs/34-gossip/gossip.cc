// How fast does gossip reach everybody, whom does it miss, and what does it cost to make sure?
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/34-gossip/repair.h"
#include "coterie/course/labs/34-gossip/spread.h"
#include "coterie/course/labs/34-gossip/theory.h"

namespace coterie::labs {

namespace {

using coterie::gossip::Style;
using lab::Row;
using picture::Curve;

constexpr size_t rounds_plotted = 20;
constexpr uint64_t nodes_drawn = 7;

struct Variant {
  const char* name;
  Style style;
  bool stops = false, anti_entropy = false;
};
constexpr Variant lasting[] = {
    {"push", Style::push}, {"pull", Style::pull}, {"push-pull", Style::push_pull}};
constexpr Variant stopping{"push that stops", Style::push, true};
constexpr Variant repaired{"push that stops, and anti-entropy", Style::push, true, true};

rumours::Group group_of(const Variant& variant, const lab::Setup& setup) {
  rumours::Group group{{}, setup.settings.real("loss"), setup.breaks("neighbours")};
  group.options.nodes = setup.settings.whole<uint64_t>("nodes");
  group.options.style = variant.style;
  group.options.seed =
      mix_seed(setup.seed, variant.stops ? 3 : static_cast<uint64_t>(variant.style));
  if (variant.stops) group.options.interest.k = setup.settings.whole<uint32_t>("k");
  if (variant.anti_entropy && !setup.breaks("no-repair")) group.options.anti_entropy_every = 10;
  return group;
}

struct Measured {
  std::string name;
  lab::Sample rounds = {}, messages = {}, missed_percent = {};
  uint64_t missed = 0;  // nodes, in all runs
  std::vector<lab::Sample> informed_percent = std::vector<lab::Sample>(rounds_plotted + 1);

  Curve curve() const {
    Curve points{name};
    for (const lab::Sample& one : informed_percent)
      points.points.push_back(lab::point_of(static_cast<double>(points.points.size()), one));
    return points;
  }
  std::vector<std::string> line() const {
    return {name, fmt::format("{:.1f}", rounds.mean()), fmt::format("{:.1f}", messages.mean()),
            fmt::format("{:.1f} %", missed_percent.mean())};
  }
};

Measured measure(const Variant& variant, const lab::Setup& setup) {
  rumours::Group group = group_of(variant, setup);
  const auto per_node = [&](uint64_t count) {
    return static_cast<double>(count) / static_cast<double>(group.options.nodes);
  };
  Measured measured{variant.name};
  Random seeds(group.options.seed);
  for (uint64_t run = 0; run < setup.runs; ++run) {
    group.options.seed = seeds.next();
    const rumours::Spread one = spread(group);
    const uint64_t missed = group.options.nodes - one.informed.back();
    measured.rounds.add(static_cast<double>(one.rounds()));
    measured.messages.add(per_node(one.messages));
    measured.missed_percent.add(100 * per_node(missed));
    measured.missed += missed;
    for (size_t round = 0; round <= rounds_plotted; ++round)
      measured.informed_percent[round].add(100 *
                                           per_node(one.informed[std::min(round, one.rounds())]));
  }
  return measured;
}

void add_spreading(const lab::Setup& setup, lab::Outcome& outcome) {
  const auto nodes = setup.settings.whole<size_t>("nodes");
  const double loss = setup.settings.real("loss");
  picture::Plot plot{"", {"round"}, {"nodes that know", "%", false, 0, 100}, {}, {}};
  lab::Table table{"Until all know, or nobody calls any more",
                   {"", "rounds", "messages a node", "never hear it"}};
  constexpr const char* growth[] = {"log2 n + ln n", "log2 n + log2 ln n", "log3 n + log2 ln n"};
  for (const Variant& variant : lasting) {
    const Measured measured = measure(variant, setup);
    const rumours::Spreading theory =
        rumours::spreading(nodes, variant.style != Style::pull, variant.style != Style::push, loss);
    outcome.rows.push_back(
        simulated(measured.name + ": all know after", measured.rounds, theory.rounds, "rounds",
                  fmt::format("Markov chain; {}", growth[static_cast<size_t>(variant.style)])));
    Curve expected{variant.name, Curve::Role::theory};
    for (size_t round = 0; round <= rounds_plotted; ++round)
      expected.points.push_back(
          {static_cast<double>(round),
           100 * theory.informed[std::min(round, theory.informed.size() - 1)]});
    plot.curves.insert(plot.curves.end(), {expected, measured.curve()});
    table.lines.push_back(measured.line());
    setup.at(0.2 * static_cast<double>(table.lines.size()));
  }

  const Measured alone = measure(stopping, setup), backed = measure(repaired, setup);
  // Only a caller that hears "knew it" may stop.
  const lab::Moments residue =
      rumours::residue(nodes, (1 - loss) / setup.settings.whole<double>("k"));
  outcome.rows.push_back(simulated(alone.name + ": never hear it", alone.missed_percent,
                                   lab::Moments{100 * residue.mean, 1e4 * residue.variance}, "%",
                                   "Markov chain; s = e^-(k+1)(1-s)"));
  outcome.answers = {answer_from(outcome.rows.front()), answer_from(outcome.rows.back())};
  outcome.rows.push_back(
      lab::counted("... with anti-entropy", backed.missed, 0, "nodes", "all go on asking"));
  plot.curves.push_back(alone.curve());
  table.lines.insert(table.lines.end(), {alone.line(), backed.line()});

  const std::string missed = fmt::format("{:.1f} %", alone.missed_percent.mean());
  plot.title =
      fmt::format("Push reaches {} nodes in {:.1f} rounds; if it stops, {} never hear the rumour",
                  nodes, outcome.rows[0].measured, missed);
  outcome.finding = fmt::format(
      "A rumour reaches all {} nodes in {:.1f} rounds by push and in {:.1f} by push-pull; if nodes "
      "stop when they call one that already knows, {} never hear it.",
      nodes, outcome.rows[0].measured, outcome.rows[2].measured, missed);
  outcome.plots.push_back(std::move(plot));
  outcome.tables.push_back(std::move(table));
}

void add_trees(const lab::Setup& setup, lab::Outcome& outcome) {
  const rumours::TableSizes sizes{setup.settings.whole<size_t>("keys"),
                                  setup.settings.whole<size_t>("value"),
                                  setup.settings.whole<size_t>("branches")};
  const std::vector<rumours::Repair> repairs =
      repair_with_trees(sizes, !setup.breaks("keys-only"), setup.seed);
  Curve measured{"Merkle tree"}, expected{"Merkle tree", Curve::Role::theory},
      all{"sending all", Curve::Role::theory};
  uint64_t overlooked = 0;
  for (const rumours::Repair& repair : repairs) {
    const auto changed = static_cast<double>(repair.changed);
    measured.points.push_back({changed, repair.bytes / 1e3});
    expected.points.push_back({changed, sizes.expected_bytes(changed) / 1e3});
    all.points.push_back({changed, sizes.all_bytes() / 1e3});
    overlooked = std::max<uint64_t>(overlooked, repair.changed - repair.found);
  }
  const auto share = [&](double bytes) {
    return lab::spoken(100 * bytes / sizes.all_bytes(), "%");
  };
  outcome.plots.push_back(
      {fmt::format("Repairing one key of {} costs {} of sending all; repairing every key, {}",
                   lab::number_text(static_cast<double>(sizes.keys)), share(repairs.front().bytes),
                   share(repairs.back().bytes)),
       {"keys that differ", "", true},
       {"sent", "kB", true},
       {expected, measured, all},
       {}});
  if (overlooked > 0)
    outcome.plots.back().title = "The trees overlook keys that differ, and these are not repaired";
  outcome.rows.push_back(lab::counted("Merkle tree: one key is found with", repairs.front().hashes,
                                      uint64_t{sizes.branches} * sizes.depth(), "hashes",
                                      "branches x depth"));
  outcome.rows.push_back(lab::counted("... differences overlooked", overlooked, 0, "keys",
                                      "a change alters all hashes above it"));
  outcome.answers.push_back({share(repairs.front().bytes) +
                                 (repairs.front().found == 0 ? ", and it is not repaired" : ""),
                             share(sizes.expected_bytes(1))});
}

void add_deltas(const lab::Setup& setup, lab::Outcome& outcome) {
  using rumours::Sending;
  const Sending sending = setup.breaks("whole-state") ? Sending::whole_states
                          : setup.breaks("send-once") ? Sending::deltas_once
                                                      : Sending::deltas;
  const double loss = setup.settings.real("loss");
  const rumours::Synchronized whole = synchronize_sets(Sending::whole_states, loss, setup.seed);
  const rumours::Synchronized deltas = synchronize_sets(sending, loss, setup.seed);
  outcome.rows.push_back(lab::bounded(
      "deltas: the largest message", Row::Claim::at_most, static_cast<double>(deltas.largest),
      2 * rumours::set_additions, "entries", "two for each addition"));
  outcome.rows.push_back(lab::counted("... missing after the partition", deltas.missing, 0,
                                      "elements", "sent until acknowledged"));
  outcome.tables.push_back(
      {fmt::format("A replica that is cut off adds {} elements to a set of {}",
                   rumours::set_additions, rumours::set_size),
       {"entries sent", "in the largest message", "in all"},
       {{"whole states", std::to_string(whole.largest), std::to_string(whole.entries)},
        {"deltas", std::to_string(deltas.largest), std::to_string(deltas.entries)}}});
}

// Of a rumour that stops, a run in which it misses somebody, if one is found.
picture::Run story(const lab::Setup& setup) {
  Variant drawn = stopping;
  for (const Variant& variant : lasting) {
    if (setup.settings.is("style", variant.name)) drawn = variant;
  }
  rumours::Group group = group_of(drawn, setup);
  group.options.nodes = nodes_drawn;
  for (int tries = 0; drawn.stops && tries < 100; ++tries, ++group.options.seed) {
    if (spread(group).informed.back() == nodes_drawn - 2) break;
  }
  return draw_spread(group);
}

lab::Outcome run(const lab::Setup& setup) {
  lab::Outcome outcome;
  add_spreading(setup, outcome);
  add_trees(setup, outcome);
  add_deltas(setup, outcome);
  if (setup.story) outcome.story = story(setup);
  return outcome;
}

}  // namespace

lab::Lab gossip() {
  lab::Lab lab;
  lab.question = "Each node tells one other, at random. When do all of them know?";
  lab.summary = "epidemic broadcast, rumours that die, and repair by Merkle trees and deltas";
  lab.texts = "Day 001; BEGINNER, fallacy 3";
  lab.rows = {"R22", "R40", "R71"};
  lab.parameters = {
      lab::whole("nodes", "how many nodes the rumour must reach", 100, 5, 500),
      lab::whole("k", "a node that calls one that already knows stops with probability 1/k", 1, 1,
                 4),
      lab::real("loss", "the probability that a message is lost", "0", 0, 0.4),
      lab::whole("keys", "how many keys the two replicas compare", 2'000, 100, 200'000),
      lab::whole("value", "the size of the value of each key", 100, 1, 100'000, "bytes"),
      lab::whole("branches", "how many children a node of the Merkle tree has", 16, 2, 64),
      lab::choice("style", "the style of gossip that the diagram shows, among seven nodes",
                  {"stopping", "push", "pull", "push-pull"})};
  lab.key = "nodes";
  lab.stops = {"5", "10", "25", "50", "100", "200", "400"};
  lab.scene = "style";
  lab.questions = {
      {"One of 100 nodes has news. In each round, every node that knows it tells one other node, "
       "chosen at random. After how many rounds do all nodes know?",
       "rounds"},
      {"To save messages, a node stops as soon as it calls a node that already knows. What share "
       "of the nodes never hears the news?",
       "%"},
      {"Two replicas have 2,000 keys with values of 100 bytes. One value differs, and neither "
       "knows which. How much must they send to repair it, as a share of the whole table?",
       "%"}};
  lab.breaks = {
      {"no-repair", "a broadcast is assumed to have arrived, as in the course: no anti-entropy"},
      {"neighbours", "each node calls only the tenth of the nodes that are nearest to it"},
      {"keys-only", "the Merkle tree covers the keys, and not their values"},
      {"send-once",
       "\"send only deltas\" is taken literally: each delta is sent once, and forgotten"},
      {"whole-state", "bandwidth is assumed to be infinite: every message carries the whole set"}};
  lab.runs = 100;
  lab.runs_least = 3;
  lab.runs_most = 5'000;
  lab.run = run;
  return lab;
}

}  // namespace coterie::labs
