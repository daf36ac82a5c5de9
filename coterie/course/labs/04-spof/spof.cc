// What does a spare part buy? The course's replicas, which take over by themselves; the same
// replicas with Raft, where somebody has to notice first; and two places where a single point of
// failure hides though everything is there twice: parts in a row, and causes in common. The
// course's numbers are those of its sections 2.2 and 4.1 (Module 01).
#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/04-spof/clients.h"
#include "coterie/course/labs/04-spof/graph.h"
#include "coterie/course/labs/04-spof/plots.h"

namespace coterie::labs {

namespace {

using namespace failover;
using lab::Row;

constexpr uint64_t requests = 10'000;
// A death takes as long as so many runs of the course's model
constexpr uint64_t runs_a_death = 50;
constexpr double percent = 100;

struct Given {
  RaftServiceOptions service;
  double death = 0;      // of each replica, at half time
  bool instant = false;  // the others take over at once
};

// The course's: at half time each replica dies with some probability, and while one lives all is
// answered.
void add_course_model(const lab::Setup& setup, const Given& given, std::vector<Row>& rows) {
  Random random(mix_seed(setup.seed, 1));
  lab::Sample served;
  lab::Share all_dead;
  const size_t replicas = given.service.replicas;
  const uint64_t runs = setup.breaks("one-run") ? 1 : setup.runs;
  double nobody_left = 1;
  for (size_t i = 0; i < replicas; ++i) nobody_left *= given.death;
  for (uint64_t run = 0; run < runs; ++run) {
    size_t dead = 0;
    for (size_t i = 0; i < replicas; ++i) dead += random.chance(given.death) ? 1 : 0;
    all_dead.add(dead == replicas);
    served.add(dead == replicas ? percent / 2 : percent);
  }
  Row mean = simulated("the course's replicas: requests answered", all_dead, nobody_left,
                       "1 - p^n / 2: all die in p^n of the runs");
  // Half of what comes is lost where all die.
  mean.measured = served.mean();
  mean.predicted = percent * (1 - nobody_left / 2);
  mean.standard_error /= 2;
  mean.tolerance /= 2;
  mean.course = percent;
  if (setup.breaks("one-run")) mean.claim = Row::Claim::equal, mean.standard_error = 0;
  rows.push_back(std::move(mean));
}

// Means over many deaths of a leader.
struct Deaths {
  lab::Sample noticed_ms, elected_ms, lasted_ms;
  lab::Sample answered, refused, done_unheard, lost_unheard;  // of the course's requests
};

Deaths observe_deaths(const Given& given, uint64_t deaths, uint64_t seed) {
  Deaths found;
  RaftServiceOptions options = given.service;
  for (uint64_t death = 0; death < deaths; ++death) {
    options.seed = mix_seed(seed, death);
    const Outage outage = given.instant ? Outage{} : observe_outage(options);
    const Schedule schedule =
        given.instant ? Schedule{requests} : serve_schedule(options, requests);
    found.noticed_ms.add(1e3 * outage.noticed.seconds());
    found.elected_ms.add(1e3 * outage.elected().seconds());
    found.lasted_ms.add(1e3 * outage.lasted.seconds());
    found.answered.add(static_cast<double>(schedule.answered));
    found.refused.add(static_cast<double>(schedule.refused));
    found.done_unheard.add(static_cast<double>(schedule.done_unheard));
    found.lost_unheard.add(static_cast<double>(schedule.lost_unheard));
  }
  return found;
}

// Of an expectation that leaves something small out.
Row near(std::string name, const lab::Sample& sample, double predicted, double left_out,
         std::string unit, std::string reference) {
  const Row row =
      simulated(std::move(name), sample, predicted, std::move(unit), std::move(reference));
  return within(row, 4 * row.standard_error + left_out);
}

void add_deaths(const Given& given, const Deaths& deaths, std::vector<Row>& rows) {
  const ExpectedOutage theory = given.instant ? ExpectedOutage{} : expect_outage(given.service);
  const double noticed_ms = 1e3 * theory.noticed_s, elected_ms = 1e3 * theory.elected_s;
  rows.push_back(simulated("until a replica notices the death", deaths.noticed_ms, noticed_ms, "ms",
                           "T + T/n - h/2 + d: the first to lose patience"));
  // The 5 % that the next three rows allow for a slower election was chosen by experiment.
  const size_t first_fitted = rows.size();
  rows.push_back(near("from then until another leads", deaths.elected_ms, elected_ms,
                      0.05 * elected_ms, "ms", "three times there and back, Raft 5.2"));
  rows.push_back(near("nobody answers after the death", deaths.lasted_ms, noticed_ms + elected_ms,
                      0.05 * elected_ms, "ms", "detection and election"));
  rows.back().course = 0;
  const double unheard = given.instant ? 0 : 2e3 * given.service.delay.seconds();
  const double refused =
      given.instant ? 0 : 1e3 * expect_missed_s(given.service, 1e-3, requests / 2e3);
  rows.push_back(near("of 10,000 requests, answered", deaths.answered, requests - refused - unheard,
                      2 + 0.05 * elected_ms, "", "one a millisecond; the others found no leader"));
  rows.back().course = requests;
  for (size_t i = first_fitted; i < rows.size(); ++i) rows[i].fitted = true;
  rows.push_back(near("requests done, but nobody was told", deaths.done_unheard, unheard, 2, "",
                      "what was on its way: rate x 2d, Little 1961"));
}

// Where replicas do not help, or less than one thinks.
void add_hidden(const lab::Setup& setup, std::vector<Row>& rows) {
  constexpr size_t parts = 10;
  constexpr double part_down = 0.001, down = 0.01, common = 0.1;
  const size_t parts_asked = setup.breaks("weakest-part") ? 1 : parts;
  // In the time that the common cause leaves, each is down often enough to come to `down` in all.
  const double cause = setup.breaks("independent") ? 0 : common * down;
  const double alone = (down - cause) / (1 - cause);
  Random random(mix_seed(setup.seed, 4));
  lab::Share works, both_down;
  for (uint64_t moment = 0; moment < 20 * setup.runs; ++moment) {
    bool all = true;
    for (size_t part = 0; part < parts_asked && all; ++part) all = !random.chance(part_down);
    works.add(all);
    const bool both_at_once = random.chance(cause);
    const bool one = random.chance(alone), other = random.chance(alone);
    both_down.add(both_at_once || (one && other));
  }
  rows.push_back(simulated("ten parts in a row, each up 99.9 %: all up", works,
                           portable_pow(1 - part_down, parts), "a^n: each is a single point"));
  // P(neither is down) = (1-d)^2 / (1 - b d), and P(both are) = P(neither is) - (1 - 2d).
  const double neither = (1 - down) * (1 - down) / (1 - common * down);
  rows.push_back(simulated("two replicas, each down 1 %: both down", both_down,
                           neither - (1 - 2 * down),
                           "a tenth in common, Fleming 1975; without it 0.01 %"));
}

void add_figure(std::vector<Row>& rows) {
  const WeakPoints weak = weak_points(course_graph());
  rows.push_back(
      example(lab::counted("the course's figure: nodes that are there only once", weak.nodes.size(),
                           1, "", "articulation points, Tarjan 1972")));
  rows.back().course = 0;
  rows.push_back(example(lab::counted("the course's figure: lines that are there only once",
                                      weak.lines.size(), 1, "", "bridges")));
  rows.back().course = 0;
}

lab::Table clients_table(const Deaths& deaths, bool instant) {
  const auto mean = [](const lab::Sample& sample) {
    return lab::number_text(std::round(sample.mean()));
  };
  lab::Table table{
      "10,000 requests; the leader dies at the 5,000th",
      {"", "one server", "the course's replicas", instant ? "instant failover" : "Raft"},
      {{"answered", "5,000", "10,000", mean(deaths.answered)},
       {"refused: nobody leads", "5,000", "0", mean(deaths.refused)},
       {"done, but nobody was told", "0", "0", mean(deaths.done_unheard)}}};
  if (deaths.lost_unheard.most() > 0)
    table.lines.push_back({"neither done nor told", "0", "0", mean(deaths.lost_unheard)});
  return table;
}

Given given_by(const lab::Setup& setup) {
  return {.service = {.replicas = setup.settings.whole<size_t>("replicas"),
                      .timeout = setup.settings.duration("timeout"),
                      .delay = setup.settings.duration("delay")},
          .death = setup.settings.real("death"),
          .instant = setup.settings.is("failover", "instant")};
}

std::string finding(const Given& given, const Deaths& deaths) {
  if (given.instant)
    return "With instant failover, clients notice nothing as long as one replica is alive. That is "
           "an assumption, not an implementation.";
  return fmt::format(
      "When the leader of {} replicas dies, nobody answers for {} on average: it takes {} until a "
      "follower notices, and {} more to elect another leader.",
      given.service.replicas, time_text(deaths.lasted_ms.mean()),
      time_text(deaths.noticed_ms.mean()), time_text(deaths.elected_ms.mean()));
}

lab::Outcome run(const lab::Setup& setup) {
  const Given given = given_by(setup);
  Given believed = given;
  believed.instant |= setup.breaks("instant");
  lab::Outcome outcome;
  const uint64_t many = std::max<uint64_t>(setup.runs / runs_a_death, 20);
  const Deaths deaths = observe_deaths(believed, many, mix_seed(setup.seed, 2));
  add_deaths(given, deaths, outcome.rows);
  add_course_model(setup, given, outcome.rows);
  add_hidden(setup, outcome.rows);
  add_figure(outcome.rows);
  setup.at(0.5);

  if (believed.instant) {
    outcome.plots = {instant_plot(given.service)};
  } else {
    RaftServiceOptions options = given.service;
    options.seed = mix_seed(setup.seed, 3);
    Told told = tell_outage(options);
    outcome.plots = {dip_plot(told),
                     patience_plot(given.service, std::max<uint64_t>(many / 4, 10), setup.seed)};
    outcome.events = events_of(told);
    if (setup.story) outcome.story = std::move(told.run);
  }
  outcome.tables = {clients_table(deaths, believed.instant)};
  outcome.networks = {course_figure()};
  outcome.finding = finding(believed, deaths);
  outcome.answers = {answer_from(outcome.row("nobody answers after the death")),
                     {"node 5, and its link to node 7", "articulation points", 1},
                     answer_from(outcome.row("two replicas, each down 1 %: both down"))};
  outcome.answers[2].choice = 1;
  return outcome;
}

std::string refuse(const lab::Settings& settings) {
  if (settings.duration("timeout") >= settings.duration("delay") * 5) return "";
  return fmt::format(
      "followers that wait only {} for messages that take {} never finish electing: the timeout "
      "must be at least five times the delay",
      settings.text("timeout"), settings.text("delay"));
}

}  // namespace

lab::Lab spof() {
  lab::Lab lab;
  lab.version = 2;
  lab.question = "The one machine that matters dies. What do its replicas buy you?";
  lab.summary = "single points of failure, and what failover costs: detection and an election";
  lab.texts = "Module 01, 2.2 and 4.1; BEGINNER, 2.2";
  lab.rows = {"R9", "R12"};
  lab.parameters = {
      lab::choice("failover", "how another replica takes over", {"raft", "instant"}),
      lab::duration("timeout", "the minimum time that followers wait for a silent leader", "300ms",
                    "50ms", "5s"),
      lab::duration("delay", "the time a message takes from one replica to another", "10ms",
                    "100us", "100ms"),
      lab::whole("replicas", "replicas of the service", 3, 3, 9),
      lab::real("death",
                "the probability that a replica dies halfway through the run (course's model)",
                "0.3", 0, 1)};
  lab.key = "timeout";
  lab.stops = {"50ms", "100ms", "200ms", "300ms", "500ms", "1s", "2s", "5s"};
  lab.questions = {
      {"There are three replicas. The followers wait at least 300 ms for a silent leader, and a "
       "message takes 10 ms. The leader dies. For how long does nobody answer?",
       "ms",
       {},
       "0 ms"},
      {"The course draws seven nodes with eight links between them, to show a database without a "
       "single point of failure. How many single points of failure does it have?",
       "",
       {"none", "one node and one link", "two nodes"},
       "none"},
      {"Two replicas are each down 1 % of the time. One failure in ten has a cause that they "
       "share. How often are both down?",
       "",
       {"1 in 10,000", "1 in 1,000", "1 in 100"}}};
  lab.breaks = {
      {"instant",
       "the others take over at once, without noticing or agreeing: the course's any(replicas)"},
      {"one-run", "one run is printed as if it were typical: the course's success rate"},
      {"weakest-part", "parts in series are assumed to be as available as the weakest of them"},
      {"independent", "the failures of two replicas are assumed to be independent: 1 % of 1 %"}};
  lab.runs = 10'000;
  lab.runs_least = 1'000;
  lab.runs_most = 1'000'000;
  lab.run = run;
  lab.refuse = refuse;
  return lab;
}

}  // namespace coterie::labs
