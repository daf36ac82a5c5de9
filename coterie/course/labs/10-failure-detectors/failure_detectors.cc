// How long until a silent node may be called dead? Detectors against the heartbeats of a living
// peer, and against its crash. The course has them in BEGINNER, 4 and 7, its example 3, and
// Comprehensive Introduction, 3.
#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/algorithms/detect/theory.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/10-failure-detectors/asking.h"
#include "coterie/course/labs/10-failure-detectors/group.h"
#include "coterie/course/labs/10-failure-detectors/heartbeats.h"
#include "coterie/course/labs/10-failure-detectors/plots.h"
#include "coterie/course/labs/10-failure-detectors/promise.h"
#include "coterie/course/labs/10-failure-detectors/time_text.h"
#include "coterie/course/labs/10-failure-detectors/trio.h"

namespace coterie::labs {

namespace {

using detect::Detector;
using lab::Row;

// That the living peer sends in all runs.
uint64_t heartbeats_of(const lab::Setup& setup) { return setup.runs * heartbeats_an_hour; }

// Whoever has measured at night finds that by day twice as many messages are lost.
double lived_loss(const lab::Setup& setup, double loss) {
  return setup.breaks("quiet-night") ? 2 * loss : loss;
}

// A tenth of a second more.
constexpr Duration more = milliseconds(100);

// False alarms a day; `truth` is the probability of one after a heartbeat. Where they are frequent
// they are not independent, as one begins only after the one before has ended.
Row alarms(std::string name, const Judged& judged, double truth, std::string reference) {
  const lab::Share& share = judged.false_alarms;
  Row row = simulated(std::move(name), judged.stretches, truth, "a day", std::move(reference));
  if (truth < 0.005) row.standard_error = share.standard_error(truth);
  if (share.is_rare(truth)) row = within(row, heartbeats_a_day * share.rare_tolerance(truth));
  row.measured *= heartbeats_a_day;
  row.standard_error *= heartbeats_a_day;
  row.predicted = heartbeats_a_day * truth;
  return row;
}

void add_timeouts(const lab::Setup& setup, const Conditions& here, const Heartbeats& heartbeats,
                  std::vector<Row>& rows) {
  const std::string wait = in_seconds(here.timeout);
  const auto truth = [&](Duration timeout) {
    return detect::timeout_false_alarms(interval, timeout, here.loss, here.mean_delay);
  };
  const Judged fixed = judge(heartbeats, Detector(detect::FixedTimeout{here.timeout}));
  rows.push_back(alarms(fmt::format("timeout {}: false alarms", wait), fixed, truth(here.timeout),
                        "product of p + (1-p) P(late)"));
  rows.push_back(alarms("a tenth of a second more",
                        judge(heartbeats, Detector(detect::FixedTimeout{here.timeout + more})),
                        truth(here.timeout + more), "the same"));
  rows.push_back(
      simulated(fmt::format("timeout {}: a crash is found after", wait), fixed.detection_s,
                detect::timeout_detection_s(interval, here.timeout, here.loss, here.mean_delay),
                "s", "half an interval less"));
  // The third is due when 3 intervals have passed; it must have time to arrive.
  detect::MissedHeartbeats missed{interval, 3};
  const Duration slack = missed.slack;
  if (setup.breaks("no-slack")) missed.slack = {};
  rows.push_back(alarms("3 heartbeats missed: false alarms", judge(heartbeats, Detector(missed)),
                        truth(interval * 3 + slack),
                        fmt::format("once in {} heartbeats: (1-p^3)/(p^3 (1-p))",
                                    lab::number_text(std::round(
                                        detect::heartbeats_until_false_alarm(here.loss, 3))))));
}

// The numbers of the paper that made such theory: heartbeats each second, 1 % lost, 20 ms of delay,
// freshness points that leave a margin.
void add_freshness(const lab::Setup& setup, std::vector<Row>& rows) {
  const double loss = 0.01;
  const Duration delay = milliseconds(20);
  const auto recurrence_s = [&](Duration delta) {
    return detect::nfd_s_accuracy(interval, delta, loss, delay).mistake_recurrence_s;
  };
  detect::NfdS points;
  points.interval = interval;
  points.delta = seconds(1);
  const Judged judged =
      judge(send_heartbeats(heartbeats_of(setup), Way::exponential(lived_loss(setup, loss), delay),
                            mix_seed(setup.seed, 10)),
            Detector(points));
  Row row = simulated("freshness points, 1.0 s of margin: a mistake every", judged.stretches,
                      recurrence_s(points.delta), "s", "eta/(q0 u(0)), Chen, Toueg & Aguilera");
  const double often = judged.stretches.mean();  // for each second
  row.measured = 1 / often;
  row.standard_error = judged.stretches.standard_error() / (often * often);
  rows.push_back(std::move(row));
  rows.push_back(example(lab::closed_form("1.1 s of margin: a mistake every",
                                          std::round(recurrence_s(milliseconds(1'100))), 6'059, 1,
                                          "s", "the same")));
}

void add_promises(const Heartbeats& heavy, std::vector<Row>& rows) {
  constexpr size_t eight = 7;  // in phis
  const lab::Share broken = surprises(heavy)[eight];
  Row row = bounded("phi 8, delays with a heavy tail", Row::Claim::at_least, 100 * broken.share(),
                    0.1, "%", "100,000 times what it promises");
  row.standard_error = 100 * broken.standard_error(broken.share());
  row.fitted = true;  // 0.1 % is a round number below what is measured
  rows.push_back(std::move(row));
}

// A phone line, as the course has it for its synchronous network.
constexpr Bounds phone{milliseconds(100), milliseconds(50)};

void add_questions(const lab::Setup& setup, std::vector<Row>& rows) {
  const uint64_t questions = std::max<uint64_t>(heartbeats_of(setup) / 50, 200);
  const Duration course = phone.way + phone.work;
  const Duration right = setup.breaks("one-way") ? course : phone.round_trip();
  // By day messages take longer as well.
  Bounds line = phone;
  if (setup.breaks("quiet-night")) line.way = phone.way * 2;
  rows.push_back(simulated("asked, D + P waited: the living called dead",
                           taken_for_dead(line, course, questions, mix_seed(setup.seed, 3)),
                           expected_taken_for_dead(phone, course), "a part of the box D x P x D"));
  rows.back().course = 0;
  const lab::Share late = taken_for_dead(line, right, questions, mix_seed(setup.seed, 4));
  rows.push_back(lab::counted("asked, 2D + P waited", late.hits, 0, "", "no answer takes longer"));
}

void add_silences(const Conditions& here, lab::Outcome& outcome) {
  const std::vector<Silence> silences = four_silences(here.timeout);
  lab::Table table{"Four causes of silence, as the one who asks sees them",
                   {"", "until it gives up", "after that", "was it dead?"}};
  uint64_t alike = 0;
  for (const Silence& silence : silences) {
    alike += silence.before == silences[0].before ? 1 : 0;
    table.lines.push_back({silence.cause, silence.before,
                           silence.after.empty() ? "nothing" : silence.after,
                           silence.dead ? "yes" : "no"});
  }
  outcome.tables.push_back(std::move(table));
  outcome.rows.push_back(example(lab::counted("causes of silence that look the same", alike,
                                              silences.size(), "", "asynchronous: BEGINNER, 4")));
}

// What can be had when there is a bound on delays, and nobody knows it: in the end, all.
void add_eventually(const lab::Setup& setup, const Conditions& here, std::vector<Row>& rows) {
  const Duration longest = seconds(4);
  const Heartbeats heartbeats =
      send_heartbeats(std::max<uint64_t>(heartbeats_of(setup) / 8, 1'000),
                      {0, sim::Delay::uniform({}, longest)}, mix_seed(setup.seed, 5));
  const Judged fixed = judge(heartbeats, Detector(detect::FixedTimeout{here.timeout}));
  rows.push_back(
      lab::told(fmt::format("delays up to 4 s, timeout {}: false alarms", in_seconds(here.timeout)),
                static_cast<double>(fixed.false_alarms.hits), 0, "in all", "for ever"));
  const detect::EventuallyPerfect learns;
  detect::EventuallyPerfect tried = learns;
  if (setup.breaks("never-learns")) tried.growth = {};
  const Judged learnt = judge(heartbeats, Detector(tried));
  const Duration enough = interval + longest;
  const double steps = std::ceil((enough - learns.timeout).seconds() / learns.growth.seconds());
  rows.push_back(bounded("one that learns from them", Row::Claim::at_most,
                         static_cast<double>(learnt.false_alarms.hits), steps, "in all",
                         "eventually accurate: Chandra & Toueg 1996"));
  rows.push_back(example(bounded("and finds every crash within", Row::Claim::at_most,
                                 std::ceil(10 * learnt.detection_s.most()) / 10,
                                 (enough + longest).seconds(), "s", "complete: the same")));
}

void add_healthy(const lab::Setup& setup, std::vector<Row>& rows) {
  const Healthy healthy = watch_healthy();
  const auto add = [&](std::string name, const Accused& accused, std::string_view broken,
                       std::string reference) {
    rows.push_back(lab::counted(std::move(name),
                                setup.breaks(broken) ? accused.course : accused.ours, 0, "of 2",
                                std::move(reference)));
    rows.back().course = static_cast<double>(accused.course);
  };
  add("all live, just started: called dead", healthy.at_start, "never-seen", "unheard is not dead");
  add("all live, 10 s later", healthy.after_10_s, "no-receiver", "the course's example 3");
  add("all live, the clock set an hour ahead", healthy.clock_ahead, "wall-clock", "monotonic time");
  const OneWay cut = cut_one_way(setup.breaks("alone"));
  rows.push_back(example(lab::counted("one way of six cut: called dead, by heartbeats",
                                      cut.by_heartbeats, 1, "of 3", "who hears nothing")));
  rows.push_back(lab::counted("the same, by SWIM", cut.by_swim, 0, "of 3", "others ask for it"));
}

void add_group(const lab::Setup& setup, const Group& group, std::vector<Row>& rows) {
  const std::string members = fmt::format("{} members: ", group.members);
  const bool one_watcher = setup.breaks("one-watcher");  // it takes long, so that some must do
  const uint64_t crashes = one_watcher ? 10 : std::max<uint64_t>(heartbeats_of(setup) / 2'000, 50);
  Group lived = group;
  lived.loss = lived_loss(setup, group.loss);
  if (setup.breaks("alone")) lived.helpers = 0;
  Row detection = simulated(
      members + "first detection",
      periods_to_detection(group, one_watcher, crashes, mix_seed(setup.seed, 6)),
      detect::swim_periods_to_detection(group.members), "periods", "Das, Gupta & Motivala 3.1");
  // Periods are as tosses until the first success, so that the error is known.
  const double mean = *detection.predicted;
  detection.standard_error = std::sqrt(mean * (mean - 1) / static_cast<double>(crashes));
  rows.push_back(std::move(detection));

  const uint64_t periods = std::max<uint64_t>(heartbeats_of(setup) / 4 / group.members, 20);
  const Probing probing = probe(lived, periods, mix_seed(setup.seed, 7));
  rows.push_back(simulated(members + "the living do not answer", probing.unanswered,
                           detect::swim_unanswered(group.loss, group.helpers),
                           "(1-q^2)(1-q^4)^k, the same"));
  const lab::Moments cost = expected_cost(group);
  rows.push_back(lab::estimated(members + "messages of each in a period", probing.messages,
                                cost.mean, std::sqrt(cost.variance / probing.probes), "",
                                "2, and 4 a helper, as messages arrive"));
}

// What must go wrong for a false alarm.
std::string cause_of_alarm(Duration timeout) {
  const int64_t due = (timeout.ns - 1) / interval.ns;   // surely, before the time is up
  const bool one_more = timeout.ns % interval.ns == 0;  // is due just then
  if (!one_more) {
    return due == 1 ? "one lost or late heartbeat is enough"
                    : fmt::format("{} heartbeats in a row must be lost or late", due);
  }
  if (due == 0) return "one late heartbeat is enough";
  return fmt::format("{} lost and a late one are enough", due == 1 ? "one heartbeat"
                                                          : due == 2
                                                              ? "two heartbeats"
                                                              : fmt::format("{} heartbeats", due));
}

std::string finding(const Conditions& here, const Heartbeats& heartbeats) {
  const Judged judged = judge(heartbeats, Detector(detect::FixedTimeout{here.timeout}));
  return fmt::format(
      "With a timeout of {} a crash is found after {:.1f} s, and a living node is called dead {}: "
      "{}.",
      in_seconds(here.timeout), judged.detection_s.mean(), often(judged),
      cause_of_alarm(here.timeout));
}

// The questions have numbers of their own, whatever the settings are.
std::vector<lab::Answer> answers() {
  const Conditions usual{seconds(3), 0.05, milliseconds(20)};
  const double before = usual.false_alarms_a_day(usual.timeout);
  const double after = usual.false_alarms_a_day(usual.timeout + more);
  const double first_s = detect::swim_periods_to_detection(1'000);
  const double early = expected_taken_for_dead(phone, phone.way + phone.work);
  return {
      {"", fmt::format("{:.0f} a day become {:.0f}", before, after), after < before / 5 ? 2 : 1},
      {"", fmt::format("{:.2f} s on average", first_s), first_s < 10 ? 0 : 1},
      {"", fmt::format("after D + P {:.0f} % of answers may still come", 100 * early),
       early > 0 ? 1 : 0}};
}

lab::Outcome run(const lab::Setup& setup) {
  const Conditions here{setup.settings.duration("timeout"), setup.settings.real("loss"),
                        setup.settings.duration("delay")};
  const Group group{setup.settings.whole<size_t>("members"),
                    setup.settings.whole<uint32_t>("helpers"), here.loss};
  const Way way = Way::exponential(lived_loss(setup, here.loss), here.mean_delay);
  const Heartbeats heartbeats = send_heartbeats(heartbeats_of(setup), way, mix_seed(setup.seed, 0));
  const Heartbeats normal = normal_heartbeats(heartbeats_of(setup) / 2, mix_seed(setup.seed, 1));
  const Heartbeats heavy =
      setup.breaks("bell-shape")
          ? normal
          : send_heartbeats(heartbeats_of(setup) / 2,
                            {0, sim::Delay::pareto(milliseconds(20), 1.5, seconds(60))},
                            mix_seed(setup.seed, 2));

  lab::Outcome outcome;
  outcome.finding = finding(here, heartbeats);
  outcome.plots.push_back(trade_plot(here, heartbeats));
  setup.at(0.4);
  outcome.plots.push_back(promise_plot(here, normal, heavy, heartbeats));
  setup.at(0.6);
  outcome.plots.push_back(cost_plot(group, heartbeats_of(setup), mix_seed(setup.seed, 8)));
  setup.at(0.8);
  add_timeouts(setup, here, heartbeats, outcome.rows);
  add_questions(setup, outcome.rows);
  add_silences(here, outcome);
  add_healthy(setup, outcome.rows);
  add_eventually(setup, here, outcome.rows);
  add_freshness(setup, outcome.rows);
  add_promises(heavy, outcome.rows);
  add_group(setup, group, outcome.rows);

  outcome.answers = answers();
  if (setup.story)
    outcome.tell(tell_slow_or_dead(here.timeout, here.mean_delay, mix_seed(setup.seed, 9)));
  return outcome;
}

}  // namespace

lab::Lab failure_detectors() {
  lab::Lab lab;
  lab.version = 2;
  lab.question = "How long until a silent node may be called dead?";
  lab.summary = "failure detectors compared: finding a crash quickly, or avoiding false alarms";
  lab.texts = "BEGINNER, 4, 7 and example 3; Comprehensive Introduction, 3";
  lab.rows = {"R84", "R85", "R86", "R91", "R92", "R93"};
  lab.parameters = {
      lab::duration("timeout", "a node is called dead after this much silence", "3s", "1s", "10s"),
      lab::real("loss", "the probability that a message is lost", "0.05", 0.001, 0.3),
      lab::duration("delay", "how long a heartbeat takes, on average", "20ms", "1ms", "200ms"),
      lab::whole("members", "members of a SWIM group", 100, 10, 1'000),
      lab::whole("helpers", "other members that are asked to try when a ping gets no reply", 3, 0,
                 8)};
  lab.key = "loss";
  lab.stops = {"0.005", "0.01", "0.02", "0.05", "0.1", "0.2", "0.3"};
  lab.questions = {{"A heartbeat is sent every second; one in twenty is lost. You raise the "
                    "timeout from 3 s to 3.1 s. What share of the false alarms does that prevent?",
                    "",
                    {"one in thirty", "every third", "nine of ten"}},
                   {"Once a second, each of 1,000 nodes pings one other node, chosen at random. "
                    "One node dies. On average, when is it first pinged?",
                    "",
                    {"after 1.6 s", "after 30 s", "after 8 minutes"}},
                   {"A message takes at most D, and computing a reply at most P. You have sent a "
                    "node a request, and hear nothing. When can you be sure that it is dead?",
                    "",
                    {"after D + P", "after 2D + P", "one can never know"},
                    "after D + P"}};
  lab.breaks = {
      {"no-receiver",
       "heartbeats are sent, but nothing receives them, so every node seems dead: the course's "
       "HeartbeatMonitor"},
      {"one-way",
       "the caller waits for D + P, which allows for the work and one message instead of two: the "
       "course's synchronous network"},
      {"never-seen",
       "a node that has not been heard from yet counts as dead: the course's "
       "FailureDetector.is_alive()"},
      {"wall-clock", "silence is measured by a clock that people set: time.time() in the course"},
      {"no-slack",
       "three heartbeats count as missed when the third is just due: timeout = 3 * interval in the "
       "course"},
      {"quiet-night",
       "timeouts are chosen by what was measured at night; by day twice as many messages are lost, "
       "and they take longer"},
      {"bell-shape", "delays are assumed to be normally distributed, without a heavy tail"},
      {"never-learns", "a detector keeps the same timeout after a false alarm"},
      {"alone", "a node that gets no reply declares the other dead without asking any helper"},
      {"one-watcher", "one node watches all others, and pings one of them per second"}};
  lab.runs = 100;  // hours of heartbeats
  lab.runs_least = 5;
  lab.runs_most = 5'000;
  lab.run = run;
  return lab;
}

}  // namespace coterie::labs
