// The network is cut in two: refuse, or go on and disagree? The same customers ask a store that
// stays consistent, whole production nodes under Raft, and one that stays available, the leaderless
// store; then many writes on both sides show what the second choice costs when the cut heals. The
// course has it as exercise 2 of Module 01.
#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/algorithms/quorum/chance.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/06-cap/diverge.h"
#include "coterie/course/labs/06-cap/likes.h"
#include "coterie/course/labs/06-cap/nodes.h"
#include "coterie/course/labs/06-cap/plots.h"
#include "coterie/course/labs/06-cap/quorums.h"
#include "coterie/course/labs/06-cap/replicas.h"
#include "coterie/course/labs/06-cap/theory.h"

namespace coterie::labs {

namespace {

using namespace split;
using lab::Row;
using replicate::Conflicts;

constexpr uint64_t likes = 20;         // on each side
constexpr uint64_t reads_a_run = 200;  // without a cut
constexpr size_t most_halved = 9;      // replicas
constexpr double percent = 100;

// One seat, two stores ------------------------------------------------------------------------

struct Sales {
  Sale consistent, available, all;  // the last: the available one, told to wait for all replicas
};

std::unique_ptr<Store> consistent_store(const lab::Setup& setup, Cut cut, bool watched) {
  const uint64_t seed = mix_seed(setup.seed, 1);
  if (setup.breaks("write-all")) return make_replicas({seed, replicate::Level::all, watched});
  if (setup.breaks("one-replica")) return make_replicas({seed, replicate::Level::one, watched});
  // Who leads is cut off, or loses the line to A.
  const NodeId leader = cut == Cut::line ? office_b : office_a;
  return make_nodes({seed, leader, setup.breaks("own-memory"), watched});
}

Cut cut_of(const lab::Settings& settings) {
  const std::string& kind = settings.choice("cut");
  return kind == "clean" ? Cut::clean : kind == "one-way" ? Cut::one_way : Cut::line;
}

// Whose sale the diagram shows: of a broken lab the store that is broken.
bool shows_consistent(const lab::Setup& setup) {
  const bool broken =
      setup.breaks("write-all") || setup.breaks("one-replica") || setup.breaks("own-memory");
  return broken || (setup.broken.empty() && setup.settings.is("store", "consistent"));
}

Sales sell_all(const lab::Setup& setup) {
  const Cut cut = cut_of(setup.settings);
  const bool first = shows_consistent(setup);
  const uint64_t seed = mix_seed(setup.seed, 2);
  const replicate::Level available =
      setup.breaks("ask-majority") ? replicate::Level::quorum : replicate::Level::one;
  const bool watched = setup.story && first, other_watched = setup.story && !first;
  return {sell(*consistent_store(setup, cut, watched), cut, watched),
          sell(*make_replicas({seed, available, other_watched}), cut, other_watched),
          sell(*make_replicas({seed, replicate::Level::all}), cut)};
}

lab::Share answered(const Sale& sale, std::initializer_list<NodeId> at) {
  lab::Share share;
  for (const NodeId office : at) {
    share.hits += sale.answered[office.value - 1].hits;
    share.count += sale.answered[office.value - 1].count;
  }
  return share;
}

void add_sales(const Sales& sales, Cut cut, std::vector<Row>& rows) {
  const auto share = [&rows](std::string name, const lab::Share& measured, double predicted,
                             std::string reference) {
    rows.push_back(lab::estimated(std::move(name), percent * measured.share(), predicted, 0, "%",
                                  std::move(reference)));
  };
  share("consistent: answered at A, cut off", answered(sales.consistent, {office_a}), 0,
        "no majority, no answer");
  share("consistent: answered at B and C", answered(sales.consistent, {office_b, office_c}),
        percent, "a majority elects and goes on");
  share("available: answered at A, B and C",
        answered(sales.available, {office_a, office_b, office_c}), percent,
        "one replica is enough");
  share("the course's 'strong', all replicas: answered at B", answered(sales.all, {office_b}), 0,
        "one that is away silences the others");
  rows.back().course = percent;
  rows.back().example = true;
  rows.push_back(lab::counted("consistent: tickets for the last seat", sales.consistent.tickets, 1,
                              "", "SET NX, in one log"));
  rows.push_back(lab::counted("available: tickets for the last seat", sales.available.tickets, 2,
                              "", "one on each side"));
  const auto wrong = [](const Sale& sale) {
    return sale.checked.verdict == checker::Verdict::holds ? 0 : 1;
  };
  rows.push_back(lab::counted("consistent: histories that contradict themselves",
                              wrong(sales.consistent), 0, "", "linearizable: Herlihy & Wing 1990"));
  rows.push_back(lab::counted("available: histories that contradict themselves",
                              wrong(sales.available), 1, "", "Gilbert & Lynch 2002, theorem 1"));
  if (cut == Cut::line) {
    // C hears both sides, and may tell A of the sale in time.
    for (size_t i : {rows.size() - 1, rows.size() - 3}) rows[i].claim = Row::Claim::at_most;
  }
}

lab::Table sales_table(const Sales& sales) {
  lab::Table table{"The last seat: the same customers, two stores",
                   {"", "consistent", "available"}};
  Duration before;
  for (size_t i = 0; i < sales.consistent.visits.size(); ++i) {
    const Visited &one = sales.consistent.visits[i], &other = sales.available.visits[i];
    if (before < cut_at && one.at >= cut_at) table.lines.push_back({"-- A is cut off", "", ""});
    if (before < healed_at && one.at >= healed_at) table.lines.push_back({"-- it heals", "", ""});
    before = one.at;
    table.lines.push_back(
        {fmt::format("{} at {}", customer_name(one.office), office_name(one.office)), one.answer,
         other.answer});
  }
  return table;
}

// Many writes on both sides -------------------------------------------------------------------

struct Apartness {
  Drawn drawn;
  uint64_t cuts = 0;
  uint64_t differ = 0, conflicts = 0, overwritten = 0, siblings_lost = 0;  // of all cuts
  Duration longest, allowed;  // until all replicas were alike
};

Apartness drift_apart(const lab::Setup& setup) {
  DivergeOptions options{.keys = setup.settings.whole<uint64_t>("keys"),
                         .writes = setup.settings.whole<uint64_t>("writes"),
                         .retry = setup.settings.duration("retry")};
  if (setup.breaks("even-load")) options.popular = std::max<uint64_t>(options.keys / 5, 1);
  Apartness sum;
  sum.drawn.keys = options.keys;
  sum.drawn.writes = options.writes;
  sum.cuts = setup.runs;
  sum.allowed = alike_within(options);
  for (uint64_t cut = 0; cut < setup.runs; ++cut) {
    setup.at(static_cast<double>(cut) / static_cast<double>(setup.runs));
    for (const Conflicts conflicts : {Conflicts::siblings, Conflicts::last_writer_wins}) {
      const bool siblings = conflicts == Conflicts::siblings;
      options.conflicts = setup.breaks("last-writer") ? Conflicts::last_writer_wins : conflicts;
      options.seed = mix_seed(setup.seed, 10 + 2 * cut + (siblings ? 0 : 1));
      options.watched = siblings && cut == 0;
      const Diverged diverged = diverge(options);
      if (options.watched) sum.drawn.moments = diverged.moments;
      if (siblings) {
        sum.differ += diverged.moments.back().differ;
        sum.conflicts += diverged.conflicts;
      }
      (siblings ? sum.siblings_lost : sum.overwritten) += diverged.lost;
      sum.longest = std::max(sum.longest, diverged.alike);
    }
  }
  return sum;
}

// A count over all cuts against its mean, of which the variance is known too. Where that is small,
// what differs from the most likely count are few coincidences, and these have no bell shape.
Row expected_row(std::string name, uint64_t total, uint64_t cuts, const lab::Moments& one,
                 double scale, std::string unit, std::string reference) {
  // Bernstein's inequality allows 4 deviations + 16/3 at the same odds as 4 deviations alone do in
  // a large count; few_more is that term, rounded down.
  constexpr double few = 25, few_more = 5;
  const auto n = static_cast<double>(cuts);
  const double variance = std::max(one.variance, 0.0) * n;
  Row row =
      lab::estimated(std::move(name), scale * static_cast<double>(total) / n, scale * one.mean,
                     scale * std::sqrt(variance) / n, std::move(unit), std::move(reference));
  return variance < few ? within(row, scale * (4 * std::sqrt(variance) + few_more) / n) : row;
}

void add_drift(const Apartness& apart, std::vector<Row>& rows) {
  const uint64_t keys = apart.drawn.keys, writes = apart.drawn.writes;
  const lab::Moments both = changed_on_both(keys, writes);
  rows.push_back(expected_row("available: old answers, when the cut ends", apart.differ, apart.cuts,
                              changed(keys, 2 * writes), percent / (2 * static_cast<double>(keys)),
                              "%", "(1 - (1-1/K)^2w) / 2"));
  rows.push_back(expected_row("keys changed on both sides", apart.conflicts, apart.cuts, both, 1,
                              "", "K (1 - (1-1/K)^w)^2"));
  rows.push_back(expected_row("last writer wins: confirmed writes lost", apart.overwritten,
                              apart.cuts, both, 1, "", "one of each two"));
  rows.push_back(lab::counted("siblings: confirmed writes lost", apart.siblings_lost, 0, "",
                              "both are kept; somebody must choose"));
  rows.push_back(example(lab::bounded(
      "all replicas alike again", Row::Claim::at_most, std::ceil(1e3 * apart.longest.seconds()),
      1e3 * apart.allowed.seconds(), "ms", "the next question, and 32 keys a round trip")));
}

// Counting ------------------------------------------------------------------------------------

void add_counts(const lab::Setup& setup, const std::vector<size_t>& refused,
                std::vector<Row>& rows) {
  rows.push_back(
      lab::counted(fmt::format("{} likes, a counter that merges: shown", 2 * likes),
                   likes_shown(setup.breaks("last-writer") ? Likes::written_back : Likes::merged,
                               likes, mix_seed(setup.seed, 4)),
                   2 * likes, "", "PN-counter, Shapiro et al. 2011"));
  for (const size_t replicas : {size_t{4}, size_t{5}}) {
    const auto all = static_cast<double>(replicas);
    const size_t silenced = replicas % 2 == 0 ? replicas : replicas / 2;
    rows.push_back(
        lab::estimated(fmt::format("consistent: refused, {} replicas cut {}|{}", replicas,
                                   replicas - replicas / 2, replicas / 2),
                       percent * static_cast<double>(refused[replicas - 2]) / all,
                       percent * static_cast<double>(silenced) / all, 0, "%",
                       replicas % 2 == 0 ? "half is no majority" : "the minority's share"));
  }
  const quorum::ReadWrite one_each{offices, 1, 1}, two_each{offices, 2, 2};
  rows.push_back(simulated("no cut, write to 1 of 3, read 1 of 3: it is found",
                           fresh_reads(setup.breaks("ask-majority") ? two_each : one_each,
                                       reads_a_run * setup.runs, mix_seed(setup.seed, 5)),
                           1 - quorum::stale_read(one_each),
                           "1 - C(N-W,R) / C(N,R), Bailis et al. 2012"));
}

std::vector<size_t> halve(bool own_memory, uint64_t seed) {
  std::vector<size_t> refused;
  for (size_t replicas = 2; replicas <= most_halved; ++replicas)
    refused.push_back(refuse_when_halved(replicas, own_memory, mix_seed(seed, replicas)));
  return refused;
}

std::string times(uint64_t count) {
  return count == 0   ? "not at all"
         : count == 1 ? "once"
         : count == 2 ? "twice"
                      : fmt::format("{} times", count);
}

lab::Outcome run(const lab::Setup& setup) {
  Sales sales = sell_all(setup);
  Apartness apart = drift_apart(setup);
  apart.drawn.answered_alone = answered(sales.consistent, {office_a}).share();
  apart.drawn.answered_others = answered(sales.consistent, {office_b, office_c}).share();
  const std::vector<size_t> refused = halve(setup.breaks("own-memory"), mix_seed(setup.seed, 7));

  lab::Outcome outcome;
  add_sales(sales, cut_of(setup.settings), outcome.rows);
  add_drift(apart, outcome.rows);
  add_counts(setup, refused, outcome.rows);
  outcome.plots = {answers_plot(apart.drawn), lost_plot(apart.drawn), halves_plot(refused)};
  outcome.tables = {sales_table(sales)};
  if (setup.story) {
    Sale& shown = shows_consistent(setup) ? sales.consistent : sales.available;
    outcome.story = std::move(shown.story);
  }
  const double lost = outcome.row("last writer wins: confirmed writes lost").measured;
  outcome.finding = fmt::format(
      "A is cut off. The consistent store {}, and sells the last seat {}. The available store "
      "answers everybody, sells it {}, and loses {} of {} writes that it has acknowledged.",
      apart.drawn.answered_alone == 0 ? "sends A's customers away" : "answers A all the same",
      times(sales.consistent.tickets), times(sales.available.tickets),
      lab::number_text(lost < 10 ? std::round(10 * lost) / 10 : std::round(lost)),
      lab::number_text(2 * static_cast<double>(apart.drawn.writes)));
  const lab::Share all = answered(sales.consistent, {office_a, office_b, office_c});
  outcome.answers = {{fmt::format("{:.0f} %", percent * (1 - all.share())),
                      fmt::format("{:.0f} %", percent / static_cast<double>(offices))},
                     answer_from(outcome.row("keys changed on both sides")),
                     {"neither half is a majority", "", 2}};
  return outcome;
}

}  // namespace

lab::Lab cap() {
  lab::Lab lab;
  lab.question = "The network is cut in two. Refuse, or go on and disagree?";
  lab.summary = "a store that stays consistent and one that stays available, under the same cut";
  lab.texts = "Module 01, exercise 2; Comprehensive Introduction, 4.2; Smith, 2";
  lab.rows = {"R36", "R37", "R38", "R43"};
  lab.parameters = {
      lab::whole("writes", "writes on each side while the cut lasts", 500, 1, 5'000),
      lab::whole("keys", "keys that the writes are spread over", 1'000, 10, 10'000),
      lab::duration("retry",
                    "the interval at which silent replicas are asked whether they are back",
                    "200ms", "50ms", "5s"),
      lab::choice("cut",
                  "which of A's links fail: both, only incoming messages, or only the link to B",
                  {"clean", "one-way", "line"}),
      lab::choice("store", "which store the diagram shows selling the last seat",
                  {"available", "consistent"})};
  lab.key = "keys";
  lab.stops = {"50", "100", "200", "500", "1000", "2000", "5000", "10000"};
  lab.scene = "store";
  lab.questions = {
      {"Three offices each have a replica and get the same number of requests. One is cut off from "
       "the others. What share of all requests must a consistent store refuse?",
       "%",
       {},
       "100 %"},
      {"A store that stays available has 1,000 keys, and takes 500 writes on each side of the cut. "
       "How many keys have then been changed on both sides?",
       "keys"},
      {"You add a fourth replica to the consistent store, and the cut leaves two replicas on each "
       "side. How many requests does it refuse now?",
       "",
       {"a quarter", "half", "all"}}};
  lab.breaks = {
      {"write-all",
       "'strong' means waiting for all replicas, as in the course's exercise: one replica that is "
       "cut off blocks the others"},
      {"one-replica", "the store calls itself 'strong', but a single replica decides and answers"},
      {"own-memory",
       "a replica reads from its own memory and does not ask whether another replica has become "
       "the leader"},
      {"ask-majority",
       "the available store is told to ask a majority, to be on the safe side, and is still called "
       "available"},
      {"last-writer",
       "the last writer wins every conflict, even where both writes should have been kept or added "
       "up"},
      {"even-load",
       "writes are assumed to be spread evenly over the keys, but a fifth of the keys gets all of "
       "them"}};
  lab.runs = 10;
  lab.runs_least = 1;
  lab.runs_most = 10'000;
  lab.run = run;
  return lab;
}

}  // namespace coterie::labs
