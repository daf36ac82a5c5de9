// A hundred servers count the views of one page. Some ways to do that lose views, others count some
// twice; few are exact. The course's counters stand in its sections 6.1 and 9 (BEGINNER) and in
// "Learning Outcomes 2" (Smith).
#include <algorithm>
#include <array>
#include <cmath>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/08-lost-update/calls.h"
#include "coterie/course/labs/08-lost-update/leaders.h"
#include "coterie/course/labs/08-lost-update/lock.h"
#include "coterie/course/labs/08-lost-update/plots.h"
#include "coterie/course/labs/08-lost-update/story.h"
#include "coterie/course/labs/08-lost-update/views.h"

namespace coterie::labs {

namespace {

using namespace lost;
using lab::Row;

constexpr int64_t to_the_end = 1'000'000;  // round trips

Site site_of(const lab::Setup& setup) {
  return {.servers = setup.settings.whole<uint64_t>("servers"),
          .rate = setup.settings.real("rate"),
          .trip = setup.settings.duration("trip")};
}

Row lost_row(const lab::Setup& setup, const Site& site) {
  const uint64_t gains = setup.runs / 2;
  const Expected expected = expect_loss(site, gains);
  Site tried = site;
  if (setup.breaks("one-visitor")) tried.servers = 1, tried.rate = 1;
  const double lost = lost_share(tried, gains, mix_seed(setup.seed, 1));
  Row row = lab::estimated("lost by GET, add one, SET", 100 * lost, 100 * expected.lost,
                           100 * expected.standard_error, "%", "l w / (1 + l w), a Geiger counter");
  // Where few are lost, they are lost one by one.
  const lab::Share share{.count = static_cast<uint64_t>(expected.views)};
  if (!share.is_rare(expected.lost)) return row;
  return within(row, 100 * share.rare_tolerance(expected.lost));
}

struct Cost {
  std::string way;
  double commands = 0;  // that a view takes
};

std::vector<Cost> add_crowd(const lab::Setup& setup, Site site, std::vector<Row>& rows) {
  std::vector<Cost> costs;
  const auto add = [&](Way way, std::string name, std::string reference) {
    site.way = way;
    const Tally tally = count_views(site, std::max<uint64_t>(setup.runs / 50, 40), to_the_end,
                                    mix_seed(setup.seed, rows.size()));
    rows.push_back(lab::counted("lost by " + name, tally.views - tally.counted, 0, "views",
                                std::move(reference)));
    costs.push_back({std::move(name), static_cast<double>(tally.commands) /
                                          static_cast<double>(std::max<uint64_t>(tally.views, 1))});
  };
  site.way = Way::read_write;
  rows.push_back(lost_row(setup, site));
  site.locked = setup.breaks("thread-lock");
  add(site.locked ? Way::read_write : Way::increment, "INCR", "one command, one entry");
  site.locked = false;
  site.tries_once = setup.breaks("tries-once");
  add(Way::compare_and_set, "SET ... IFEQ, until it fits",
      "compare and set; all are done in the end");
  add(Way::watched, "WATCH, GET, MULTI, SET, EXEC", "the same, in Redis' words");
  rows.push_back(
      lab::told(fmt::format("SET ... IFEQ: counted {} round trips after the last view", soon),
                counted_soon(setup, site, Way::compare_and_set), 0, "%",
                "as in the picture: the others still try"));
  const Way safe = setup.breaks("thread-lock") ? Way::read_write : Way::increment;
  rows.push_back(lab::counted("100 at the same moment, by INCR", count_at_once(100, safe), 100, "",
                              "BEGINNER, example 1"));
  rows.push_back(lab::counted("... by GET, add one, SET",
                              count_at_once(100, Way::read_write, setup.breaks("one-visitor")), 1,
                              "", "all read the same"));
  return costs;
}

lab::Table costs_table(const Site& site, const std::vector<Cost>& costs) {
  lab::Table table{fmt::format("Nothing is lost, but what does it take with {} server{}?",
                               site.servers, site.servers == 1 ? "" : "s"),
                   {"", "commands a view"}};
  for (const Cost& cost : costs)
    table.lines.push_back({cost.way, fmt::format("{:.1f}", cost.commands)});
  return table;
}

// What came of each answer to the question "and if no answer comes?"
struct Silence {
  Calls give_up, ask_again, numbered;
};

Silence observe_silence(const lab::Setup& setup) {
  const double loss = setup.settings.real("loss");
  const OnSilence exact = setup.breaks("naive-retry") ? OnSilence::ask_again : OnSilence::numbered;
  // Enough for some of them to fail.
  const auto calls = std::max(setup.runs, static_cast<uint64_t>(50 / expected_failures(loss)));
  const bool arrive = setup.breaks("answers-arrive");
  return {call_store(loss, OnSilence::give_up, calls, mix_seed(setup.seed, 101), arrive),
          call_store(loss, OnSilence::ask_again, setup.runs, mix_seed(setup.seed, 102), arrive),
          call_store(loss, exact, setup.runs, mix_seed(setup.seed, 103))};
}

// After each time that a view is counted the answer is lost with probability p, and it is counted
// again. So the error is known, even where no second time was seen.
Row counted_again(const lab::Sample& per_view, double loss) {
  const double expected = 1 / (1 - loss), views = static_cast<double>(per_view.count());
  Row row = simulated("ask again: a view is counted", per_view, expected, "times", "1 / (1-p)");
  row.standard_error = expected * std::sqrt(loss / views);
  row.course = 1;
  const lab::Share again{.count = static_cast<uint64_t>(views * expected)};
  return again.is_rare(loss) ? within(row, again.rare_tolerance(loss) * expected * expected) : row;
}

void add_silence(double loss, const Silence& found, std::vector<Row>& rows) {
  rows.push_back(simulated("calls that time out", found.give_up.failed, expected_failures(loss),
                           "1 - (1-p)^2"));
  rows.push_back(simulated("... and were carried out", found.give_up.done_after_all,
                           expected_done_after_all(loss), "(1-p) / (2-p)"));
  rows.push_back(counted_again(found.ask_again.per_view, loss));
  rows.push_back(lab::counted("ask again with a number: miscounted",
                              found.numbered.counted - found.numbered.views, 0, "views",
                              "ONCE; Lee et al., RIFL, 2015"));
}

lab::Table silence_table(double loss, const Silence& found) {
  lab::Table table{fmt::format("No answer: what now? With {} % of messages lost, for 100 views",
                               lab::number_text(100 * loss)),
                   {"", "in the counter", "told that it failed"}};
  const auto add = [&](std::string what, const Calls& calls) {
    table.lines.push_back({std::move(what), fmt::format("{:.1f}", 100 * calls.per_view.mean()),
                           fmt::format("{:.1f}", 100 * calls.failed.share())});
  };
  add("return an error", found.give_up);
  add("ask again", found.ask_again);
  add("ask again, with a number", found.numbered);
  return table;
}

// The leader of a real cluster crashes before it can answer, and another one is asked.
lab::Table add_leaders(const lab::Setup& setup, std::vector<Row>& rows) {
  const AskedTwice plain = ask_two_leaders(false, mix_seed(setup.seed, 104));
  const AskedTwice once = ask_two_leaders(!setup.breaks("naive-retry"), mix_seed(setup.seed, 104));
  rows.push_back(
      example(lab::counted("the leader dies, another is asked: INCR",
                           static_cast<uint64_t>(plain.counted), 2, "", "the log had it")));
  rows.back().course = 1;
  rows.push_back(lab::counted("... with a number", static_cast<uint64_t>(once.counted), 1, "",
                              "ONCE: the log has the number, too"));
  lab::Table table{"One view, and the leader dies before it can answer",
                   {"", "INCR", "ONCE web-7 1234 INCR"}};
  const auto add = [&](std::string what, const auto& tell) {
    table.lines.push_back({std::move(what), tell(plain), tell(once)});
  };
  add("the leader writes it to the logs, and dies",
      [](const AskedTwice& one) { return fmt::format("node {}", one.old_leader); });
  add("asked again, another answers", [](const AskedTwice& one) {
    return fmt::format("node {}, {} ms later", one.new_leader, one.second_ms - one.first_ms);
  });
  add("in the counter", [](const AskedTwice& one) { return std::to_string(one.counted); });
  return table;
}

// The course's example of concurrency: two customers of a bank draw money from one account. Each
// reads the balance before the other has written his.
struct AtTheBank {
  bool watched = false;
  bool in_turn = false;     // the second comes when the first has gone
  bool tries_once = false;  // who is refused by EXEC does not look, and goes
};
uint64_t balance_after_both(const AtTheBank& how) {
  lab::Store bank;
  bank.run(1, {"SET", "balance", "100"});
  struct Customer {
    uint64_t draws, read = 0, seen = 0;
  };
  std::array<Customer, 2> customers = {{{30}, {50}}};
  const auto read = [&](Customer& one) {
    one.seen = bank.watch("balance");
    one.read = std::stoull(bank.run(2, {"GET", "balance"}));
  };
  for (Customer& one : customers) read(one);
  for (Customer& one : customers) {
    const auto left = [&] { return std::to_string(one.read - one.draws); };
    if (how.in_turn) read(one);
    if (!how.watched) bank.run(3, {"SET", "balance", left()});
    while (how.watched &&
           !bank.run_if_unchanged(3, "balance", one.seen, {"SET", "balance", left()}) &&
           !how.tries_once)
      read(one);
  }
  return std::stoull(bank.run(4, {"GET", "balance"}));
}

void add_course_claims(const lab::Setup& setup, std::vector<Row>& rows) {
  rows.push_back(lab::counted("100 less 30 and 50, drawn at once",
                              balance_after_both({.in_turn = setup.breaks("one-visitor")}), 50, "",
                              "both had read 100"));
  rows.back().course = 20;
  rows.push_back(
      lab::counted("... under WATCH",
                   balance_after_both({.watched = true, .tries_once = setup.breaks("tries-once")}),
                   20, "", "the second EXEC fails, and he reads again"));
  rows.push_back(example(lab::counted("safe_increment() 5 times: the counter",
                                      static_cast<uint64_t>(counter_after_safe_increments(5)), 0,
                                      "", "it is given a copy")));
  rows.back().course = 5;
  const double fails = expected_failures(0.01);
  rows.push_back(example(lab::closed_form("at 1 % loss three calls in a row fail",
                                          std::round(1e7 * fails * fails * fails) / 10, 7.9, 0.05,
                                          "in a million", "(1 - (1-p)^2)^3")));
}

lab::Outcome run(const lab::Setup& setup) {
  const Site site = site_of(setup);
  const double loss = setup.settings.real("loss");
  lab::Outcome outcome;
  outcome.plots = {crowd_plot(setup, site), loss_plot(setup)};
  setup.at(0.7);
  const std::vector<Cost> costs = add_crowd(setup, site, outcome.rows);
  const Silence silence = observe_silence(setup);
  add_silence(loss, silence, outcome.rows);
  lab::Table leaders = add_leaders(setup, outcome.rows);
  outcome.tables = {costs_table(site, costs), silence_table(loss, silence), std::move(leaders)};
  add_course_claims(setup, outcome.rows);
  if (setup.real) {
    for (Row& row : measure_locks()) outcome.rows.push_back(std::move(row));
  }
  if (setup.story && setup.settings.is("story", "leader")) {
    outcome.story =
        ask_two_leaders(!setup.breaks("naive-retry"), mix_seed(setup.seed, 104), true).story;
  } else if (setup.story)
    outcome.tell(tell_views(!setup.breaks("naive-retry")));
  const double lost = outcome.row("lost by GET, add one, SET").measured;
  outcome.finding = fmt::format(
      "When {} server{} read the counter, add one and write it back, {} % of the views are lost. "
      "When replies are lost and the servers retry, 100 views count as {:.0f}.",
      site.servers, site.servers == 1 ? "" : "s",
      lost < 10 ? lab::number_text(lost, 0.1) : fmt::format("{:.0f}", lost),
      100 * silence.ask_again.per_view.mean());
  outcome.answers = {answer_from(outcome.row("lost by GET, add one, SET")),
                     answer_from(outcome.row("... and were carried out")),
                     answer_from(outcome.row("ask again: a view is counted"))};
  return outcome;
}

}  // namespace

lab::Lab lost_update() {
  lab::Lab lab;
  lab.version = 2;
  lab.question = "A hundred servers increment one counter. Is the total right?";
  lab.summary = "a counter that many servers change at once, over a network that loses messages";
  lab.texts = "BEGINNER, 6.1 and 9; Smith";
  lab.rows = {"R44", "R52", "R53", "R54", "R106", "R109", "R110"};
  lab.parameters = {
      lab::whole("servers", "servers that count views of one page", 100, 1, 500),
      lab::real("rate", "page views that each server gets", "10", 1, 20, "/s"),
      lab::duration("trip", "the mean round trip to the store", "1ms", "200us", "2ms"),
      lab::real("loss", "the probability that a message is lost", "0.1", 0.001, 0.3),
      lab::choice("story", "what the picture shows: how views are miscounted, or a leader's death",
                  {"views", "leader"})};
  lab.key = "rate";
  lab.stops = {"1", "2", "3", "5", "7", "10", "15", "20"};
  lab.scene = "story";
  lab.questions = {
      {"100 servers get 10 page views a second each. For each view they read a shared counter, add "
       "one and write it back, which takes 1 ms. What share of the views is lost?",
       "%"},
      {"One message in ten is lost, whether it is a request or a reply, and so a call to the store "
       "times out. How likely is it that the view was counted all the same?",
       "%"},
      {"One message in ten is lost. The servers retry until they get a reply. How many times is "
       "each view counted, on average?",
       "times",
       {},
       "1"}};
  lab.breaks = {
      {"naive-retry",
       "after a timeout INCR is simply sent again, without a number: the course's 'counter with "
       "retry logic'"},
      {"thread-lock",
       "instead of INCR each server reads, adds one and writes back under a lock of its own: the "
       "course's safe_increment(), 'in a distributed environment'"},
      {"one-visitor",
       "the counter is tested by one person, one click after another, so no view is ever lost"},
      {"tries-once",
       "SET ... IFEQ and EXEC may refuse, but the servers neither check the reply nor retry"},
      {"answers-arrive",
       "a call that timed out is assumed never to have arrived, as if only requests were lost"}};
  lab.real = true;
  lab.runs = 20'000;
  lab.runs_least = 500;
  lab.runs_most = 1'000'000;
  lab.run = run;
  return lab;
}

}  // namespace coterie::labs
