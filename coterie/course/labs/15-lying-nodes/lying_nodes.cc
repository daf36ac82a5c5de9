// How many replicas does it take to outvote one that lies? Two correct ones are not enough, since the
// liar can vote with each of them. PBFT has three, and is tried here with every lie of pbft::Lie.
#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/15-lying-nodes/experiments.h"
#include "coterie/course/labs/15-lying-nodes/lying_leader.h"
#include "coterie/course/labs/15-lying-nodes/theory.h"

namespace coterie::labs {

namespace byzantine {

namespace {

using pbft::Lie;
using picture::Curve;

constexpr std::pair<Lie, const char*> lies[] = {
    {Lie::silence, "says nothing"},
    {Lie::equivocation, "tells two versions"},
    {Lie::censorship, "ignores Ben"},
    {Lie::wrong_result, "reports a million"},
    {Lie::corruption, "changes requests and votes"},
    {Lie::impersonation, "speaks in others' names"},
    {Lie::replay, "repeats old messages"},
    {Lie::accusation, "demands new views"},
    {Lie::false_history, "leaves a gap, denies its votes"}};

// Another group, with just as many liars as it is meant for.
Given resized(Given given, size_t replicas, size_t quorum_size) {
  given.group.replicas = replicas;
  given.group.quorum = quorum_size;
  given.liars = given.group.faulty;
  return given;
}

Given as_for_crashes(const Given& given) {
  return resized(given, 2 * given.group.faulty + 1, given.group.faulty + 1);
}

// `smallest`: what was measured with 2f + 1 replicas, where both rules are the same.
picture::Plot sizes_plot(const Given& given, const lab::Share& smallest, uint64_t seed) {
  const size_t f = given.group.faulty;
  // Larger groups have more sizes, and quadratically more messages.
  const uint64_t runs = std::max<uint64_t>(smallest.count / (4 * f), 5);
  picture::Plot plot;
  plot.x = {"replicas"};
  plot.y = {"runs in which correct replicas disagree", "%", false, 0, 100};
  plot.marks = {{static_cast<double>(3 * f + 1), "3f + 1"}};
  for (const bool majority : {false, true}) {
    Curve measured{majority ? "quorum: a majority" : fmt::format("quorum: all but {}", f)};
    Curve expected{measured.name, Curve::Role::theory};
    for (size_t n = 2 * f + 1; n <= 3 * f + 4; ++n) {
      const size_t needed = majority ? quorum::majority(n) : n - f;
      const lab::Share seen =
          n == 2 * f + 1 ? smallest
                         : disagreements(resized(given, n, needed), runs, mix_seed(seed, n));
      const double share = theory::disagreement(n, f, needed);
      const auto x = static_cast<double>(n);
      measured.points.push_back(lab::point_of(x, seen, share));
      expected.points.push_back({x, 100 * share});
    }
    plot.curves.insert(plot.curves.end(), {expected, measured});
  }
  return plot;
}

picture::Plot messages_plot() {
  Curve measured{"PBFT"}, expected{"PBFT", Curve::Role::theory};
  for (size_t f = 1; f <= 4; ++f) {
    const size_t n = 3 * f + 1;
    const auto x = static_cast<double>(n);
    measured.points.push_back({x, static_cast<double>(cost_of_request({{n}}).messages)});
    expected.points.push_back({x, static_cast<double>(theory::messages_of_request(n))});
  }
  picture::Plot plot;
  plot.title =
      fmt::format("All tell all: {:.0f} messages for a request with 4 replicas, {:.0f} with 7",
                  measured.points[0].y, measured.points[1].y);
  plot.x = {"replicas"};
  plot.y = {"messages for one request", "", false, 0};
  plot.curves = {std::move(expected), std::move(measured)};
  return plot;
}

std::string verdict_text(const Verdict& verdict) {
  if (verdict.violations.forgeries > 0) return "FORGED REQUEST";
  if (verdict.violations.disagreements > 0) return "DISAGREEMENT";
  if (verdict.violations.wrong_results > 0) return "WRONG RESULT";
  if (verdict.unanswered > 0) return "NO ANSWER";
  return (verdict.views_changed > 0 ? "new view, " : "") + lab::spoken(verdict.slowest);
}

// Returns in how many of the cases a guarantee was broken.
uint64_t add_lies(const Given& given, uint64_t seed, lab::Outcome& outcome) {
  lab::Table table{
      fmt::format("{} of {} replicas lying: how long until Ann and Ben have a true answer",
                  given.liars, given.group.replicas),
      {"a liar", "as the primary", "as a backup"}};
  uint64_t disagree = 0, forged = 0, wrong = 0, unanswered = 0, deposed = 0, harmful = 0;
  Duration under_silence;
  for (const auto& [lie, name] : lies) {
    table.lines.push_back({name});
    for (const Place place : {Place::primary, Place::backup}) {
      const Verdict verdict = try_lie(given, lie, place, seed);
      table.lines.back().push_back(verdict_text(verdict));
      disagree += verdict.violations.disagreements;
      forged += verdict.violations.forgeries;
      wrong += verdict.violations.wrong_results;
      unanswered += verdict.unanswered;
      harmful += verdict.violations.any() || verdict.unanswered > 0 ? 1 : 0;
      if (place == Place::backup) deposed += verdict.views_changed;
      if (place == Place::primary && lie == Lie::silence) under_silence = verdict.slowest;
    }
  }
  outcome.tables = {std::move(table)};
  outcome.rows.insert(
      outcome.rows.end(),
      {lab::counted("under all lies: disagreements", disagree, 0, "",
                    "two quorums share a correct replica"),
       lab::counted("... forged requests executed", forged, 0, "", "signatures"),
       lab::counted("... wrong results believed", wrong, 0, "", "f+1 equal replies"),
       lab::counted("... requests never answered", unanswered, 0, "", "view change"),
       lab::counted("... correct primaries replaced", deposed, 0, "", "f+1 must demand it"),
       lab::bounded("a silent primary: clients wait", lab::Row::Claim::at_most,
                    1e3 * under_silence.seconds(),
                    1e3 * (given.timeout * 2 + given.delay * 6).seconds(), "ms", "2T + 6d")});
  return harmful;
}

// With the four replicas of the question, whatever is set or broken.
lab::Answer replies_needed(uint64_t seed) {
  const auto deceived = [&](bool first_reply) {
    const Given four{.group = {4}, .first_reply = first_reply};
    return try_lie(four, Lie::wrong_result, Place::backup, seed).violations.wrong_results;
  };
  const uint64_t by_one = deceived(true), by_two = deceived(false);
  lab::Answer answer{
      fmt::format(
          "{} of 2 clients are deceived if they believe one reply, and {} if they wait for two",
          by_one, by_two),
      "f + 1, so that one is from a correct replica"};
  if (by_two == 0) answer.choice = by_one == 0 ? 0 : 1;
  return answer;
}

picture::Run story_of(const Given& given, const std::string& scene) {
  const auto titled = [](const Given& shown, Lie lie, Place place, const char* what) {
    picture::Run run = tell(shown, lie, place);
    run.title = fmt::format("{} replicas, {} for a quorum: {}", shown.group.replicas,
                            shown.group.quorum, what);
    return run;
  };
  if (scene == "wrong-result")
    return titled(given, Lie::wrong_result, Place::backup,
                  "a backup tells Ann that she has a balance of a million");
  if (scene == "silent-primary")
    return titled(given, Lie::silence, Place::primary, "the primary says nothing");
  return titled(scene == "too-few" ? as_for_crashes(given) : given, Lie::equivocation,
                Place::primary, "node 1 tells some that Ann was first, and others that Ben was");
}

Given given_by(const lab::Setup& setup) {
  const auto f = setup.settings.whole<size_t>("liars");
  Given given{.group = {3 * f + 1},
              .liars = setup.breaks("one-more-liar") ? f + 1 : f,
              .delay = setup.settings.duration("delay"),
              .timeout = setup.settings.duration("timeout"),
              .first_reply = setup.breaks("first-reply"),
              .shared_key = setup.breaks("shared-key"),
              .trusts_primary = setup.breaks("no-view-change")};
  if (setup.breaks("wait-for-all")) given.group.quorum = given.group.replicas;
  return setup.breaks("majority") ? as_for_crashes(given) : given;
}

lab::Outcome run(const lab::Setup& setup) {
  const Given given = given_by(setup);
  const size_t f = given.group.faulty;
  const lab::Share too_few =
      disagreements(as_for_crashes(given), setup.runs, mix_seed(setup.seed, 1));
  const lab::Share enough = disagreements(given, setup.runs / f, mix_seed(setup.seed, 2));
  const Cost cost = cost_of_request(given);
  setup.at(0.4);

  lab::Outcome outcome;
  outcome.rows = {
      lab::counted("PBFT: messages for a request", cost.messages,
                   theory::messages_of_request(3 * f + 1), "", "2n^2 - n + 1"),
      lab::counted("PBFT: a request takes", cost.delays, 5, "delays",
                   "request, three phases, reply"),
      example(simulated("2f+1 replicas: runs that disagree", too_few,
                        theory::disagreement(2 * f + 1, f, f + 1), "1 - 2^-f")),
      example(lab::counted("Raft, one liar: commands at one index", versions_under_raft(3 * f + 1),
                           2, "", "followers believe the leader")),
      lab::counted("two versions: runs that disagree", enough.hits, 0, "", "n > 3f")};
  const uint64_t harmful = add_lies(given, setup.seed, outcome);
  const std::string split = fmt::format("{} of {} {} the others disagree in {:.0f} % of the runs",
                                        f == 1 ? "One liar" : fmt::format("{} liars", f), 2 * f + 1,
                                        f == 1 ? "makes" : "make", 100 * too_few.share());
  outcome.plots = {sizes_plot(given, too_few, setup.seed), messages_plot()};
  outcome.plots[0].title = split;
  if (setup.story) outcome.story = story_of(given, setup.settings.choice("scene"));
  outcome.finding = fmt::format(
      "{}; {}.", split,
      harmful == 0
          ? fmt::format("with {} replicas no lie that was tried causes more than a delay, and a "
                        "request costs {} messages",
                        given.group.replicas, cost.messages)
          : fmt::format("this faulty PBFT fails in {} of {} cases", harmful, 2 * std::size(lies)));
  outcome.answers = {{split, "the liar votes with each of them", 1},
                     replies_needed(setup.seed),
                     answer_from(outcome.rows[0])};
  return outcome;
}

std::string refuse(const lab::Settings& settings) {
  return settings.duration("timeout") < settings.duration("delay") * 6
             ? "the timeout must be at least 6 times the delay"
             : "";
}

}  // namespace

}  // namespace byzantine

lab::Lab lying_nodes() {
  lab::Lab lab;
  lab.question = "One replica lies. How many does it take to outvote it?";
  lab.summary =
      "Byzantine failures: why a majority is not enough, what PBFT withstands, what it costs";
  lab.texts = "BEGINNER, 7.4";
  lab.rows = {"R90"};
  lab.parameters = {lab::whole("liars", "how many replicas lie, f; PBFT then has 3f + 1", 1, 1, 7),
                    lab::duration("delay", "how long each message takes", "10ms", "100us", "200ms"),
                    lab::duration("timeout", "how long a client or a backup waits for the primary",
                                  "80ms", "10ms", "10s"),
                    lab::choice("scene", "what the diagram shows",
                                {"too-few", "enough", "wrong-result", "silent-primary"})};
  lab.key = "liars";
  lab.stops = {"1", "2", "3", "4", "5", "6", "7"};
  lab.scene = "scene";
  lab.questions = {
      {"Three replicas keep an account, and two votes decide. All messages are signed. One replica "
       "lies. Can the two correct ones end up with different balances?",
       "",
       {"no, they are the majority", "yes"}},
      {"Of four replicas one may lie. How many matching replies does a client need?",
       "",
       {"one", "two", "three", "four"}},
      {"With three Raft nodes a request takes 6 messages, including the client's two. In PBFT the "
       "leader sends the request to the others, the replicas vote twice, each to all the others, "
       "and all reply. About how many messages does it take with four replicas?",
       "messages"}};
  lab.breaks = {
      {"majority",
       "2f + 1 replicas, of which a majority decides, which is enough only against crashes"},
      {"one-more-liar", "f + 1 replicas lie, since they have the same flaw"},
      {"first-reply", "the client believes the first reply"},
      {"shared-key", "all nodes sign with one secret, so that each can sign for all"},
      {"no-view-change", "the backups check the primary, but never replace it"},
      {"wait-for-all", "to be on the safe side, every replica must agree"}};
  lab.runs = 600;
  lab.runs_least = 30;
  lab.runs_most = 100'000;
  lab.run = byzantine::run;
  lab.refuse = byzantine::refuse;
  return lab;
}

}  // namespace coterie::labs
