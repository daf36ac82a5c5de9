// What moves when nodes join or leave, how evenly keys are spread, and how they are moved while
// clients use them. The remainder of a hash moves nearly all keys; a ring moves the fewest
// possible, but is even only with many virtual nodes.

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/17-ring/migration.h"
#include "coterie/course/labs/17-ring/schemes.h"
#include "coterie/course/labs/17-ring/theory.h"

namespace coterie::labs {

namespace sharding {
namespace {

using picture::Curve;

struct Given {
  uint32_t nodes = 0, joining = 0;
  uint32_t virtual_nodes = 0;  // as set; the experiments go by `trials`
  Trials trials;
  Scheme ring = Scheme::ring;
  Copying copying = Copying::live;
  Layout by_customer = Layout::ranges_by_customer;

  const char* ring_name() const { return ring == Scheme::modulo ? "in place of the ring" : "ring"; }
  Trials for_a_point(uint64_t point) const {
    return {trials.virtual_nodes, trials.count / 20, mix_seed(trials.seed, point)};
  }
};

Given given_by(const lab::Setup& setup) {
  Given given;
  given.nodes = setup.settings.whole<uint32_t>("nodes");
  given.joining = setup.settings.whole<uint32_t>("joining");
  given.virtual_nodes = setup.settings.whole<uint32_t>("virtual");
  given.trials = {setup.breaks("one-position") ? 1 : given.virtual_nodes, setup.runs, setup.seed};
  if (setup.breaks("modulo")) given.ring = Scheme::modulo;
  if (setup.breaks("by-index")) given.ring = Scheme::ring_by_index;
  if (setup.breaks("no-copy")) given.copying = Copying::nothing;
  if (setup.breaks("copy-once")) given.copying = Copying::once;
  if (setup.breaks("stop-writes")) given.copying = Copying::writes_stopped;
  if (setup.breaks("time-first")) given.by_customer = Layout::ranges_by_time;
  return given;
}

picture::Plot moves_plot(const Given& given) {
  picture::Plot plot;
  plot.x = {"nodes before"};
  plot.y = {.label = "keys that move", .unit = "%", .low = 0, .high = 100};
  plot.marks = {{1.0 * given.nodes, "as set"}};
  const uint32_t step = (given.nodes + 11) / 12;
  for (const bool modulo : {true, false}) {
    Curve measured{modulo ? "hash mod n" : given.ring_name()};
    Curve theory{measured.name, Curve::Role::theory};
    for (uint32_t before = 1; before <= 12 * step; ++before) {
      const uint32_t after = before + given.joining;
      const double share = modulo ? moved_by_modulo(before, after) : 1.0 * given.joining / after;
      theory.points.push_back({1.0 * before, 100 * share});
      if (before % step != 0) continue;
      const Moves moves = observe_moves(modulo ? Scheme::modulo : given.ring, nodes_from(1, before),
                                        nodes_from(1, after), given.for_a_point(before));
      measured.points.push_back(lab::point_of(1.0 * before, moves.percent));
    }
    plot.curves.insert(plot.curves.end(), {theory, measured});
  }
  return plot;
}

void add_moves(const Given& given, lab::Outcome& outcome) {
  const uint32_t grown = given.nodes + given.joining;
  const std::vector<NodeId> before = nodes_from(1, given.nodes);
  lab::Table table{"Keys that move",
                   {"", fmt::format("{} to {} nodes", given.nodes, grown), "node 1 leaves"}};
  const auto join_and_leave = [&](const char* name, Scheme scheme) {
    const Moves join = observe_moves(scheme, before, nodes_from(1, grown), given.trials);
    const Moves leave = observe_moves(scheme, before, nodes_from(2, given.nodes), given.trials);
    table.lines.push_back({name, fmt::format("{:.1f} %", join.percent.mean()),
                           fmt::format("{:.1f} %", leave.percent.mean())});
    return Moves{join.percent, join.needless + leave.needless};
  };
  const Moves modulo = join_and_leave("hash mod n", Scheme::modulo);
  const Moves ring = join_and_leave(given.ring_name(), given.ring);
  const Moves rendezvous = join_and_leave("rendezvous", Scheme::rendezvous);
  const Moves jump = join_and_leave("jump hash", Scheme::jump);
  outcome.tables.push_back(std::move(table));

  const double least = 100.0 * given.joining / grown;
  outcome.rows = {
      example(simulated("hash mod n: keys moved by the join", modulo.percent,
                        100 * moved_by_modulo(given.nodes, grown), "%", "1 - n/lcm(n, n+j)")),
      example(simulated("rendezvous: keys moved by the join", rendezvous.percent, least, "%",
                        "j/(n+j)")),
      example(simulated("jump hash: keys moved by the join", jump.percent, least, "%", "j/(n+j)")),
      simulated("ring: keys moved by the join", ring.percent, least, "%", "j/(n+j)"),
      lab::counted("... moved between nodes that stay", ring.needless, 0, "keys",
                   "Karger et al. 1997")};
  outcome.answers.push_back(answer_from(outcome.rows[0]));
  outcome.plots.push_back(moves_plot(given));
  std::string& title = outcome.plots.back().title;
  title = fmt::format("From {} nodes to {}, hash mod n moves {:.0f} % of the keys", given.nodes,
                      grown, modulo.percent.mean());
  if (given.ring != Scheme::modulo)
    title += fmt::format(" and a ring {:.0f} %", ring.percent.mean());
}

// Returns the fullest node of the ring as set.
double add_evenness(const Given& given, lab::Outcome& outcome) {
  // The largest share is skewed, and rings with one position are cheap: take more of them.
  const lab::Sample plain =
      observe_fullest(given.nodes, {1, 4 * given.trials.count, given.trials.seed});
  const lab::Sample as_set = observe_fullest(given.nodes, given.trials);
  outcome.rows.push_back(simulated("... the fullest node, against the mean", as_set,
                                   fullest_on_ring(given.nodes, given.virtual_nodes), "times",
                                   "largest of n Erlang values"));
  outcome.rows.push_back(
      example(simulated("one position each: the fullest node", plain,
                        fullest_on_ring(given.nodes, 1), "times", "1 + 1/2 + ... + 1/n")));
  outcome.answers.push_back(answer_from(outcome.rows.back()));

  picture::Plot plot;
  plot.title =
      fmt::format("With one position each, the fullest of {} nodes has {:.1f} times its share",
                  given.nodes, plain.mean());
  plot.x = {"virtual nodes for each node", "", true};
  plot.y = {.label = "keys of the fullest node, against the mean", .low = 1};
  plot.marks = {{1.0 * given.virtual_nodes, "as set"}};
  Curve measured{"ring", Curve::Role::measured, {{1, plain.mean(), plain.standard_error()}}};
  Curve theory{"ring", Curve::Role::theory};
  for (uint32_t count = 1; count <= 256; count *= 2) {
    theory.points.push_back({1.0 * count, fullest_on_ring(given.nodes, count)});
    if (count == 1) continue;
    Trials trials = given.for_a_point(count);
    trials.virtual_nodes = count;
    const lab::Sample fullest = observe_fullest(given.nodes, trials);
    measured.points.push_back(lab::point_of(1.0 * count, fullest));
  }
  plot.curves = {std::move(theory), std::move(measured)};
  outcome.plots.push_back(std::move(plot));
  return as_set.mean();
}

void add_migration(const Given& given, lab::Outcome& outcome) {
  const Migration seen = observe_migration(given.copying, given.nodes, given.trials.seed);
  outcome.rows.push_back(lab::counted("moving live: reads that miss a write", seen.stale_reads, 0,
                                      "reads", "written keys are copied again"));
  outcome.rows.push_back(lab::counted("... writes told to try again", seen.put_off, 0, "times",
                                      "the old node serves on"));
  outcome.tables.push_back(
      {"One node joins and one leaves, while a client uses the shards that move",
       {"shards", "moves", "requests", "redirected"},
       {{fmt::to_string(seen.shards), fmt::to_string(seen.shards_moved),
         fmt::to_string(seen.requests), fmt::to_string(seen.redirected)}}});
}

void add_orders(const Given& given, lab::Outcome& outcome) {
  lab::Table table{fmt::format("A table of orders on {} nodes", given.nodes),
                   {"partitioned by", "new orders to the busiest",
                    fmt::format("{} orders of a customer", orders_read),
                    fmt::format("{} successive orders", orders_read)}};
  const auto observe = [&](const char* name, Layout layout) {
    const Accesses seen =
        observe_orders(layout, given.nodes, 8 * given.trials.count, given.trials.seed);
    table.lines.push_back({name, fmt::format("{:.0f} %", 100 * seen.busiest),
                           fmt::format("on {:.1f} nodes", seen.customer_nodes.mean()),
                           fmt::format("on {:.1f} nodes", seen.period_nodes.mean())});
    return seen;
  };
  observe("hash of the key", Layout::hashed);
  const Accesses by_time = observe("ranges of time", Layout::ranges_by_time);
  const Accesses by_customer = observe("ranges of customers", given.by_customer);
  outcome.tables.push_back(std::move(table));
  outcome.rows.push_back(simulated("ranges of customers: writes to the last",
                                   by_customer.to_last_node, 1.0 / given.nodes, "1/n"));
  outcome.rows.push_back(simulated("... nodes with one customer's orders",
                                   by_customer.customer_nodes, 1, "", "their keys are neighbours"));
  outcome.answers.push_back({lab::spoken(100 * by_time.busiest, "%"), "100 %", {}});
}

lab::Outcome run(const lab::Setup& setup) {
  const Given given = given_by(setup);
  lab::Outcome outcome;
  add_moves(given, outcome);
  setup.at(0.6);
  const double fullest = add_evenness(given, outcome);
  add_migration(given, outcome);
  add_orders(given, outcome);
  if (setup.story) outcome.story = draw_migration(given.copying);
  outcome.finding =
      given.ring == Scheme::modulo
          ? outcome.plots[0].title + "."
          : fmt::format("{}; but the ring's fullest node has {:.0f} % more keys than the mean.",
                        outcome.plots[0].title, 100 * (fullest - 1));
  return outcome;
}

}  // namespace
}  // namespace sharding

lab::Lab ring() {
  lab::Lab lab;
  lab.question = "A node joins. How many keys must move?";
  lab.summary = "consistent hashing, virtual nodes, ranges, and moving data while it is used";
  lab.texts = "Comprehensive Introduction, 11.1; Module 01, 2.2; BEGINNER, fallacy 5; Smith";
  lab.rows = {"R7", "R111", "R116"};
  lab.parameters = {
      lab::whole("nodes", "how many nodes hold the keys at first", 9, 2, 48),
      lab::whole("joining", "how many nodes join at once", 1, 1, 12),
      lab::whole("virtual", "how many positions each node has on the ring", 32, 1, 256)};
  lab.key = "joining";
  lab.stops = {"1", "2", "3", "4", "6", "9", "12"};
  lab.questions = {
      {"A key is stored on node hash(key) mod 9. A tenth node joins, and the rule becomes "
       "hash(key) mod 10. What share of the keys is now on the wrong node?",
       "%"},
      {"Nine nodes take one random position each on a ring. A key belongs to the next node after "
       "its own position. How many times its fair share of the keys does the fullest node hold?",
       "times"},
      {"Orders are sorted by their time and cut into nine equal ranges, one for each node. What "
       "share of the new orders does the busiest node get?",
       "%"}};
  lab.breaks = {
      {"no-copy",
       "the ring changes and the data stays where it was, as in the course's DistributedCache"},
      {"modulo", "hash mod n is used in place of the ring: fallacy 5, \"topology doesn't change\""},
      {"one-position", "each node has one position on the ring"},
      {"by-index",
       "a node's positions come from its index in the list of nodes, not from its name"},
      {"copy-once", "each key is copied once, though it may be written afterwards"},
      {"stop-writes", "a shard refuses writes while it is copied"},
      {"time-first", "the key of an order begins with its time, not with its customer"}};
  lab.runs = 800;
  lab.runs_least = 60;
  lab.runs_most = 5'000;
  lab.run = sharding::run;
  return lab;
}

}  // namespace coterie::labs
