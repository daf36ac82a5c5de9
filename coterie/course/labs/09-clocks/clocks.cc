// Which came first? Wall clocks, Lamport's, hybrid and vector clocks run side by side on the same
// events, and an account is deleted by somebody whose clock is behind. What the course says stands
// in its sections 5 (BEGINNER) and 4.1 (Comprehensive Introduction).
#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/09-clocks/account.h"
#include "coterie/course/labs/09-clocks/examples.h"
#include "coterie/course/labs/09-clocks/offsets.h"
#include "coterie/course/labs/09-clocks/plots.h"
#include "coterie/course/labs/09-clocks/siblings.h"
#include "coterie/course/labs/09-clocks/stamps_story.h"
#include "coterie/course/labs/09-clocks/talk.h"
#include "coterie/course/labs/09-clocks/wall_time.h"

namespace coterie::labs {

namespace {

using namespace order;
using lab::Row;

double tenths(double value) { return std::round(10 * value) / 10; }

Talk talk_of(const lab::Setup& setup) {
  return {.sites = setup.settings.whole<uint64_t>("sites"),
          .events = setup.settings.whole<uint64_t>("events"),
          .skew = setup.settings.duration("skew"),
          .way = setup.settings.duration("way"),
          .wall_only = setup.breaks("wall-time"),
          .course_compare = setup.breaks("course-compare")};
}

Opinions hear(const Talk& talk, uint64_t runs, uint64_t seed) {
  Opinions sum;
  for (uint64_t run = 0; run < runs; ++run) sum.add(ask_clocks(talk, mix_seed(seed, run)));
  return sum;
}

// What is taken for granted with NTP: clocks are right, are never set back, and ways are as long
// there as back.
Duration unless_trusted(const lab::Setup& setup, Duration wrong) {
  return setup.breaks("trust-ntp") ? Duration{} : wrong;
}

void add_early(const lab::Setup& setup, std::vector<Row>& rows) {
  const Duration way = setup.settings.duration("way");
  const auto add = [&](std::string name, Duration mean, Duration skew, std::string reference) {
    const uint64_t seed = mix_seed(setup.seed, 100 + rows.size());
    rows.push_back(simulated(std::move(name),
                             early_arrivals(mean, unless_trusted(setup, skew), setup.runs, seed),
                             expected_early(mean, skew), std::move(reference)));
  };
  const Duration skew = setup.settings.duration("skew");
  add("messages that arrive before they were sent", way, skew, "1 - e^(1 - 2s/d)");
  add("the same in one building, clocks 10 ms apart", building, milliseconds(10), "the same");
}

void add_account(const lab::Setup& setup, lab::Outcome& outcome) {
  const Duration skew = setup.settings.duration("skew");
  Deletion deletion{unless_trusted(setup, skew), setup.settings.duration("later"),
                    setup.settings.duration("way"), setup.breaks("wall-time")};
  const Remains after = delete_account(deletion);
  if (setup.story) {
    if (setup.breaks("course-compare") || setup.settings.is("scene", "stamps")) {
      outcome.story = tell_stamps(setup.breaks("course-compare"));
    } else {
      outcome.tell(tell_deletion(deletion));
    }
  }
  const uint64_t risen = skew > deletion.later ? 3 : 0;
  std::vector<Row>& rows = outcome.rows;
  rows.push_back(lab::counted("a deleted account lives on, by wall time",
                              Remains::alive(after.by_wall), risen, "sites",
                              "Thomas's write rule, 1975"));
  rows.back().course = 0;
  rows.push_back(lab::counted("the same by hybrid time", Remains::alive(after.by_hybrid), 0,
                              "sites", "Kulkarni et al. 2014"));

  deletion.later = deletion.way / 2;  // London has not heard of the change yet
  const Remains at_once = delete_account(deletion);
  const bool both =
      std::all_of(at_once.versions.begin(), at_once.versions.end(),
                  [](const std::string& versions) { return versions == "changed | deleted"; });
  rows.push_back(example(lab::counted("changed and deleted at once: vectors keep", both ? 2 : 1, 2,
                                      "versions", "version vectors, Parker 1983")));
  outcome.tables.push_back({"What is left of the account",
                            {"the later one wins, by", "London had seen the change", "it had not"},
                            {{"wall time", after.by_wall[0], at_once.by_wall[0]},
                             {"Lamport's time", after.by_lamport[0], at_once.by_lamport[0]},
                             {"hybrid time", after.by_hybrid[0], at_once.by_hybrid[0]},
                             {"nobody: version vectors", after.versions[0], at_once.versions[0]}}});
}

void add_lost(const lab::Setup& setup, std::vector<Row>& rows) {
  const double rate = setup.settings.real("rate");
  const Duration usual = milliseconds(10);
  rows.push_back(simulated(
      "last writes lost, clocks 10 ms apart",
      lost_writes(rate, unless_trusted(setup, usual), 10 * setup.runs, mix_seed(setup.seed, 200)),
      expected_lost_writes(rate, usual), "1 - e^(-l s)"));
}

void add_opinions(const Opinions& opinions, const Talk& talk, std::vector<Row>& rows) {
  rows.push_back(lab::counted("effects not stamped after causes: Lamport, hybrid",
                              opinions.lamport.reversed + opinions.hybrid.reversed, 0, "pairs",
                              "Lamport 1978, Kulkarni et al. 2014"));
  rows.push_back(
      lab::counted("vectors that contradict happened-before",
                   opinions.vector.reversed + opinions.vector.invented + opinions.not_itself, 0,
                   "pairs", "Fidge 1988, Mattern 1989"));

  Talk silent = talk;
  silent.messages = 0;
  const Opinions apart = ask_clocks(silent, 1);
  const auto n = static_cast<double>(talk.sites), m = static_cast<double>(talk.events);
  const auto concurrent = static_cast<double>(apart.concurrent);
  rows.push_back(example(
      lab::approximated("without messages: pairs without order",
                        tenths(100 * concurrent / static_cast<double>(apart.pairs)),
                        tenths(100 * (n - 1) * m / (n * m - 1)), 1e-9, "%", "(n-1)m / (nm-1)")));
  rows.push_back(example(
      lab::approximated("of these, ordered by Lamport's stamps all the same",
                        tenths(100 * static_cast<double>(apart.lamport.invented) / concurrent),
                        tenths(100 * (1 - 1 / m)), 1e-9, "%", "1 - 1/m")));
}

void add_offsets(const lab::Setup& setup, std::vector<Row>& rows) {
  const Duration way = setup.settings.duration("way"), detour = setup.settings.duration("detour");
  const lab::Sample errors =
      offset_errors_ms(way, unless_trusted(setup, detour), std::max<uint64_t>(setup.runs / 8, 50),
                       mix_seed(setup.seed, 300));
  const double half_ms = detour.seconds() * 1000 / 2;
  rows.push_back(simulated("another clock's offset, asked 8 times, is wrong by", errors, half_ms,
                           "ms", "half of the detour, Cristian 1989"));
  const Duration skew = setup.settings.duration("skew");
  const Liar liar =
      ask_with_liar(way, unless_trusted(setup, skew), setup.breaks("all-honest") ? 0 : 1,
                    std::max<uint64_t>(setup.runs / 8, 50), mix_seed(setup.seed, 301));
  rows.push_back(simulated("one of 4 clocks wrong: average is off by", liar.average_ms,
                           skew.seconds() * 1000 / 4, "ms", "skew / 4"));
  rows.push_back(lab::counted("the same: Marzullo's interval misses the truth",
                              liar.interval_missed, 0, "times", "Marzullo 1984"));
  const auto sites = setup.settings.whole<uint64_t>("sites");
  rows.push_back(lab::approximated(
      "clocks that agree are apart by, at worst",
      tenths(worst_agreement(sites, way / 2, unless_trusted(setup, way)).seconds() * 1000),
      tenths(way.seconds() * 1000 * (1 - 1 / static_cast<double>(sites))), 0.11, "ms",
      "u(1 - 1/n), Lundelius-Lynch 1984"));
}

void add_course_claims(const lab::Setup& setup, std::vector<Row>& rows) {
  Timeouts took = set_back(seconds(2), unless_trusted(setup, seconds(1)));
  if (setup.breaks("wall-time")) took.by_log = took.by_wall;
  rows.push_back(lab::approximated("2 s by wall time, over a leap second", took.by_wall.seconds(),
                                   3, 1e-9, "s", "2 + 1"));
  rows.back().course = 2;
  rows.push_back(lab::approximated("the same by the log's time, as keys expire",
                                   tenths(took.by_log.seconds()), 2, 0.02, "s",
                                   "leans by 1 % at most"));
  const size_t kept =
      setup.breaks("one-vector") ? versions_without_dots(2, 10) : versions_with_dots(2, 10);
  rows.push_back(lab::counted("2 clients, 10 writes each: versions kept", kept, 2, "",
                              "dotted vectors, Preguica 2010"));
  rows.back().course = static_cast<double>(versions_without_dots(2, 10));
}

lab::Outcome run(const lab::Setup& setup) {
  const Duration skew = setup.settings.duration("skew"), way = setup.settings.duration("way");
  const Duration later = setup.settings.duration("later");
  const Talk talk = talk_of(setup);
  const Opinions opinions =
      hear(talk, std::max<uint64_t>(setup.runs / 100, 2), mix_seed(setup.seed, 1000));
  setup.at(0.3);

  lab::Outcome outcome;
  outcome.plots = {early_plot(setup), lost_plot(setup), opinions_plot(opinions)};
  setup.at(0.7);
  add_early(setup, outcome.rows);
  add_account(setup, outcome);
  add_lost(setup, outcome.rows);
  add_opinions(opinions, talk, outcome.rows);
  add_offsets(setup, outcome.rows);
  add_course_claims(setup, outcome.rows);
  outcome.tables.push_back(which_came_first(skew, way));

  const double early = outcome.row("messages that arrive before they were sent").measured;
  outcome.finding = fmt::format(
      "When London's clock is {} behind, {} from New York arrive before they were sent, and an "
      "account that London deletes {} after its last change {}.",
      lab::spoken(skew),
      early > 99.95  ? "all messages"
      : early < 0.05 ? "no messages"
                     : fmt::format("{} % of the messages", lab::number_text(tenths(early))),
      lab::spoken(later), skew > later ? "rises from the dead" : "stays deleted");
  const Remains asked = delete_account({seconds(5), seconds(3), way});
  outcome.answers = {
      answer_from(outcome.row("the same in one building, clocks 10 ms apart")),
      {"", "", Remains::alive(asked.by_wall) > 0 ? 1 : 0},
      answer_from(outcome.row("of these, ordered by Lamport's stamps all the same"))};
  return outcome;
}

}  // namespace

lab::Lab clocks() {
  lab::Lab lab;
  lab.version = 2;
  lab.question = "Which came first?";
  lab.summary =
      "wall, Lamport, hybrid and vector clocks on the same events, and what each gets wrong";
  lab.texts = "BEGINNER, 5; Comprehensive Introduction, 4.1";
  lab.rows = {"R94", "R95", "R96", "R97", "R98", "R99", "R100"};
  lab.parameters = {
      lab::duration("skew", "how far London's clock is behind New York's", "5s", "0s", "10s"),
      lab::duration("way", "the mean delay of a message between sites", "35ms", "1ms", "500ms"),
      lab::duration("later", "the time between the account's change and its deletion", "3s", "1s",
                    "10s"),
      lab::real("rate", "how often others write the same key", "100", 0.1, 1000, "/s"),
      lab::duration("detour", "how much longer a request for the time takes than its reply", "20ms",
                    "0s", "100ms"),
      lab::whole("sites", "sites whose events are ordered", 3, 2, 6),
      lab::whole("events", "events at each site, not counting the receipt of messages", 20, 2, 40),
      lab::choice("scene", "what the diagram of messages shows: the account, or one event's past",
                  {"account", "stamps"})};
  lab.key = "way";
  lab.stops = {"1ms", "5ms", "10ms", "20ms", "35ms", "70ms", "150ms", "500ms"};
  lab.scene = "scene";
  lab.questions = {
      {"In one building messages take 0.5 ms, and NTP keeps two clocks within 10 ms of each other. "
       "According to the clocks, what share of the messages to the slower clock arrives before it "
       "was sent?",
       "%"},
      {"New York changes an account. 3 s later London, which has seen the change, deletes the "
       "account. London's clock is 5 s behind, and the last write wins. What is left?",
       "",
       {"nothing: it is deleted", "the account, as changed", "both, as a conflict"},
       "nothing: it is deleted"},
      {"Three nodes have 20 events each and never exchange a message. Take any two events on "
       "different nodes: what share of such pairs does a Lamport clock put in order?",
       "%"}};
  lab.breaks = {
      {"course-compare",
       "vector clocks are compared as the course does it: equal ones are called concurrent, so "
       "that a change that is sent twice is in conflict with itself"},
      {"wall-time",
       "events are stamped with wall time alone, ignoring the timestamps on incoming messages; "
       "keys also expire by wall time"},
      {"trust-ntp",
       "clocks set by NTP are assumed to be correct and never to jump back, and network delays are "
       "assumed to be symmetric"},
      {"all-honest",
       "it is taken for granted that no clock lies: all the clocks that were asked must agree"},
      {"one-vector",
       "each key has one vector clock, not a number for each write, which is what the course's "
       "advice amounts to"}};
  lab.runs = 20'000;
  lab.runs_least = 200;
  lab.runs_most = 1'000'000;
  lab.run = run;
  return lab;
}

}  // namespace coterie::labs
