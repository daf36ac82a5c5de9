// Is a table that is split over two servers still one table? Its queries are, but its constraints
// and its transactions are not, and nothing reports the difference (Smith, fragmentation).
#include <cmath>

#include <fmt/format.h>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/35-tables/real.h"
#include "coterie/course/labs/35-tables/split.h"

namespace coterie::labs {

namespace tabular {

namespace {

using picture::Curve;

constexpr size_t plot_steps = 5;

struct Given {
  uint64_t customers = 0, moves = 0;
  double share_in_us = 0;
  Design design;

  Work draw(Random& random) const { return draw_work(customers, share_in_us, moves, random); }
  double percent(uint64_t count) const {
    return 100 * static_cast<double>(count) / static_cast<double>(customers);
  }
};

Given given_by(const lab::Setup& setup) {
  Given given;
  given.customers = setup.settings.whole<uint64_t>("customers");
  given.moves = static_cast<uint64_t>(
      std::llround(setup.settings.real("moves") * static_cast<double>(given.customers)));
  given.share_in_us = setup.settings.real("us");
  given.design = {.check = !setup.breaks("no-check"),
                  .directory = !setup.breaks("key-per-partition"),
                  .foreign_key = !setup.breaks("no-foreign-key"),
                  .key_in_both = !setup.breaks("join-by-name"),
                  .two_phases = !setup.breaks("plain-commit")};
  return given;
}

// A customer's number of moves is binomial. Without a CHECK, one in the US is lost by the first
// move, and one in the EU by the second.
double expected_missed_percent(const Given& given, double moves) {
  const auto customers = static_cast<double>(given.customers);
  const double never = portable_pow(1 - 1 / customers, moves);
  const double once = moves / (customers - 1) * never;
  return 100 * (1 - never - (1 - given.share_in_us) * once);
}

// Returns the row of the customers that are missed without a CHECK.
lab::Row add_moves(const lab::Setup& setup, const Given& given, lab::Outcome& outcome) {
  std::vector<lab::Sample> missed(plot_steps + 1);
  const auto moves_at = [&](size_t step) {
    return static_cast<size_t>(given.moves * step / plot_steps);
  };
  Random random(setup.seed);
  Work work;
  for (uint64_t run = 0; run < setup.runs; ++run) {
    work = given.draw(random);
    for (size_t step = 0; step <= plot_steps; ++step)
      missed[step].add(given.percent(missed_after(work, moves_at(step), false)));
  }
  Curve careless{"the table without a CHECK"}, theory{careless.name, Curve::Role::theory};
  Curve ours{"this lab's design"};
  for (size_t step = 0; step <= plot_steps; ++step) {
    const auto moves = static_cast<double>(moves_at(step));
    careless.points.push_back(lab::point_of(moves, missed[step]));
    theory.points.push_back({moves, expected_missed_percent(given, moves)});
    ours.points.push_back(
        {moves, given.percent(missed_after(work, moves_at(step), given.design.check))});
  }
  outcome.plots.push_back({fmt::format("After {} moves, queries by region miss {} of the customers",
                                       given.moves, lab::spoken(missed.back().mean(), "%")),
                           {"moves between the regions"},
                           {"customers missed", "%", false, 0},
                           {theory, careless, ours},
                           {}});
  return example(lab::simulated("missed without a CHECK", missed.back(), theory.points.back().y,
                                "%", "1 - P0 - (1 - s) P1"));
}

lab::Outcome run(const lab::Setup& setup) {
  const Given given = given_by(setup);
  Random random(setup.seed);
  const Work work = given.draw(random);
  const Damage damage = simulate(work, given.design), careless = simulate(work, Design::careless());

  lab::Outcome outcome;
  lab::Table table{"One day's work", {"", "without precautions", "this lab's design"}};
  for (const DamageKind& kind : damage_kinds) {
    table.lines.push_back(
        {kind.name, std::to_string(careless.*kind.count), std::to_string(damage.*kind.count)});
    outcome.rows.push_back(lab::counted(kind.name, damage.*kind.count, 0, "", kind.precaution));
  }
  outcome.tables.push_back(std::move(table));
  const lab::Row missed = add_moves(setup, given, outcome);
  outcome.rows.push_back(missed);
  outcome.answers = {
      answer_from(missed),
      {fmt::format("{} ids exist twice", careless.duplicates), "", careless.duplicates > 0 ? 1 : 0},
      {fmt::format("{} of {} transfers are half committed", careless.halves, work.transfers.size()),
       "", careless.halves > 0 ? 1 : 0}};
  outcome.finding = fmt::format(
      "Without precautions, the split table hides {} of its customers from queries by region "
      "after {} moves, and no statement has failed.",
      lab::spoken(missed.measured, "%"), given.moves);
  if (setup.real) measure(setup.seed, work, given.design, outcome);
  return outcome;
}

}  // namespace

}  // namespace tabular

lab::Lab tables() {
  lab::Lab lab;
  lab.question = "A table is split over two servers. Is it still one table?";
  lab.summary = "rows and columns on two PostgreSQL servers; indexes, graphs, documents and keys";
  lab.texts = "Smith, fragmentation; Smith, data retrieval; Smith, relational databases";
  lab.rows = {"R116", "R117", "R118", "R120", "R122", "R123"};
  lab.parameters = {lab::whole("customers", "how many rows the table has", 1000, 200, 5000),
                    lab::real("us", "the share of them that live in the US, on the remote server",
                              "0.5", 0.1, 0.9),
                    lab::real("moves", "how often a customer moves to the other region, on average",
                              "0.5", 0.1, 2)};
  lab.key = "us";
  lab.stops = {"0.1", "0.2", "0.3", "0.4", "0.5", "0.6", "0.7", "0.8", "0.9"};
  lab.questions = {
      {"Of 1,000 customers, the EU's are local and the US's remote. 500 UPDATEs each change a "
       "random one's region. What share do queries by region then miss?",
       "%",
       {},
       "0 %"},
      {"Each partition has a primary key on the id. Can the table have the same id twice?",
       "",
       {"no", "yes"},
       "no"},
      {"One transaction changes two foreign tables on two servers, and its COMMIT fails. What "
       "has changed?",
       "",
       {"nothing", "perhaps one of the two"},
       "nothing"}};
  lab.breaks = {
      {"no-check", "only the local server knows which region belongs in the remote partition"},
      {"key-per-partition",
       "PostgreSQL refuses a primary key on the whole table, so each partition gets its own"},
      {"no-foreign-key", "PostgreSQL refuses a foreign key to the split table, so it is left out"},
      {"join-by-name", "the second group of columns repeats the name, and not the key"},
      {"plain-commit", "a transfer changes two foreign tables, and ends with an ordinary COMMIT"}};
  lab.real = true;
  lab.runs = 400;
  lab.runs_least = 50;
  lab.runs_most = 100'000;
  lab.run = tabular::run;
  return lab;
}

}  // namespace coterie::labs
