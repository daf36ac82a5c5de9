// What does a call cost once the function is on another machine? A round trip, whatever it carries,
// and some processor time for each message. BEGINNER, fallacies 2 ("latency is zero") and 7
// ("transport cost is zero").
#include <algorithm>
#include <array>
#include <limits>

#include <fmt/format.h>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/quantity.h"
#include "coterie/course/labs/21-calls/fetch.h"
#include "coterie/course/labs/21-calls/real.h"
#include "coterie/course/labs/21-calls/theory.h"

namespace coterie::labs {

namespace remote_calls {

namespace {

using lab::rounded_time;
using picture::Curve;

constexpr double rounding = 1e-3;  // the simulator counts whole nanoseconds
constexpr int64_t page_items = 20;

Costs costs_of(const lab::Settings& settings) {
  return {settings.duration("round-trip"), settings.duration("overhead"), settings.duration("work"),
          1e6 * settings.real("bandwidth")};
}

Plan loop(int64_t items) { return {"a loop", items}; }
Plan pipeline(int64_t items) { return {"pipelined", items, 1, items}; }
Plan one_call(int64_t items) { return {"one call", items, items}; }
Plan reconnecting(int64_t items, const lab::Setup& setup) {
  return {"a connection each", items, 1, 1, setup.settings.whole("handshakes")};
}

// What the client's library makes of a plan.
Plan as_executed(Plan plan, const lab::Setup& setup) {
  if (setup.breaks("hidden-loop")) plan.per_call = plan.in_flight = 1;
  if (setup.breaks("no-pool")) plan.handshakes = setup.settings.whole("handshakes");
  return plan;
}

double time_s(const Plan& plan, const Costs& costs, const lab::Setup& setup) {
  return fetch(as_executed(plan, setup), costs, setup.seed)->last.seconds();
}

void add_plans(const lab::Setup& setup, const Costs& costs, lab::Outcome& outcome) {
  const int64_t items = setup.settings.whole("items");
  const std::pair<Plan, const char*> plans[] = {
      {reconnecting(items, setup), "n ((1 + h) R + o + w)"},
      {loop(items), "n (R + o + w)"},
      {{"10 at a time", items, 1, 10}, "n / 10 round trips"},
      {pipeline(items), "R + n (o + w)"},
      {one_call(items), "R + o + n w"}};
  picture::Plot plot;
  plot.y = {"until all items are there", "milliseconds"};
  Curve measured{"remote", Curve::Role::measured, {}, Curve::Shape::bars};
  for (const auto& [plan, formula] : plans) {
    const double ms = 1e3 * time_s(plan, costs, setup), expected = 1e3 * expected_s(plan, costs);
    measured.points.push_back({static_cast<double>(plot.x.names.size()), lab::to_three_digits(ms)});
    plot.x.names.push_back(plan.name);
    outcome.rows.push_back(
        lab::approximated(plan.name, ms, expected, rounding * expected, "ms", formula));
    outcome.rows.back().example = plan.handshakes > 0;  // it makes every mistake already
  }
  plot.title = fmt::format("{} items take {} in a loop, and {} in one call",
                           lab::number_text(static_cast<double>(items)),
                           rounded_time(outcome.row("a loop").measured / 1e3),
                           rounded_time(outcome.row("one call").measured / 1e3));
  plot.curves = {std::move(measured)};
  outcome.plots.push_back(std::move(plot));
}

// Three things that money can buy, and one change of the program.
void add_remedies(const lab::Setup& setup, const Costs& costs, lab::Outcome& outcome) {
  const int64_t items = setup.settings.whole("items");
  Costs wider = costs, faster = costs, nearer = costs;
  wider.bits_per_second *= 10;
  faster.work = costs.work / 10;
  faster.overhead = costs.overhead / 10;
  nearer.round_trip = costs.round_trip / 10;
  const double before = outcome.row("a loop").measured / 1e3;
  const std::array after = {time_s(loop(items), wider, setup), time_s(loop(items), faster, setup),
                            time_s(loop(items), nearer, setup),
                            outcome.row("one call").measured / 1e3};
  const std::array names = {"10 times the bandwidth", "a server 10 times as fast",
                            "a server 10 times as near", "one call for all"};
  const auto saved = [&](size_t i) {
    return fmt::format("{:.1f} %", 100 * (1 - after[i] / before));
  };
  lab::Table table{"What helps the loop", {"", "it takes", "saved"}};
  table.lines.resize(after.size());
  for (size_t i = 0; i < after.size(); ++i)
    table.lines[i] = {names[i], rounded_time(after[i]), saved(i)};
  outcome.tables.push_back(std::move(table));
  outcome.finding = fmt::format(
      "A loop that takes {} within one process takes {} across a round trip of {}. Ten times the "
      "bandwidth saves {} of that; one call for all items saves {}.",
      rounded_time((costs.work * items).seconds()), rounded_time(before),
      lab::spoken(costs.round_trip), saved(0), saved(3));
  const auto best =
      static_cast<size_t>(std::min_element(after.begin(), after.end()) - after.begin());
  outcome.answers = {
      {lab::spoken(before, "s"), lab::spoken(expected_s(loop(items), costs), "s"), {}},
      {fmt::format("{} saves {}", names[best], saved(best)), "", best}};
}

// The rate at which a stream of messages arrives, each of so many records.
double bytes_per_second(Costs costs, int64_t record_bytes, int64_t records) {
  constexpr int64_t messages = 50;
  costs.work = {};
  costs.item_bytes = record_bytes;
  const Replies replies = *fetch({"", messages * records, records, messages}, costs, 1);
  return static_cast<double>((messages - 1) * records * record_bytes) /
         (replies.last - replies.first).seconds();
}

void add_sizes(const lab::Setup& setup, const Costs& costs, lab::Outcome& outcome) {
  const auto gigabyte = [&](const char* name, int64_t records, double intended_bytes) {
    const double expected = 1e9 / expected_bytes_per_second(costs, intended_bytes);
    return lab::approximated(name, 1e9 / bytes_per_second(costs, 1000, records), expected,
                             rounding * expected, "s", "the slower of processor and line");
  };
  const lab::Row small = example(gigabyte("1 GB in messages of 1 kB", 1, 1e3));
  const lab::Row large =
      gigabyte("1 GB through a buffer of 1 MB", setup.breaks("no-buffer") ? 1 : 1000, 1e6);
  outcome.rows.insert(outcome.rows.end(), {small, large});
  outcome.answers.push_back(answer_from(small));

  Curve measured{"a stream of messages"}, theory{measured.name, Curve::Role::theory};
  for (int64_t bytes = 10; bytes <= 1'000'000; bytes *= 10)
    measured.points.push_back(
        {static_cast<double>(bytes), bytes_per_second(costs, bytes, 1) / 1e6});
  for (int step = 10; step <= 60; ++step) {
    const double bytes = portable_pow(10, step / 10.0);
    theory.points.push_back({bytes, expected_bytes_per_second(costs, bytes) / 1e6});
  }
  outcome.plots.push_back(
      {fmt::format("Messages of 1 kB use {} % of the bandwidth",
                   lab::rounded_number(100 * 8e9 / small.measured / costs.bits_per_second)),
       {"size of a message", "bytes", true},
       {"throughput", "MB/s", true},
       {std::move(theory), std::move(measured)},
       {}});
}

// A local call cannot be lost. Each remote one is two more chances.
void add_losses(const lab::Setup& setup, Costs costs, lab::Outcome& outcome) {
  costs.loss = setup.settings.real("loss");
  Random random(setup.seed);
  for (const Plan& plan : {loop(page_items), one_call(page_items)}) {
    const Plan executed = as_executed(plan, setup);
    lab::Share stalled;
    for (uint64_t i = 0; i < setup.runs; ++i) stalled.add(!fetch(executed, costs, random.next()));
    const int64_t calls = plan.items / plan.per_call;
    outcome.rows.push_back(
        simulated(fmt::format("{} items in {}: a message is lost", page_items, plan.name), stalled,
                  chance_of_loss(costs.loss, calls), fmt::format("1 - (1 - p)^{}", 2 * calls)));
  }
}

// The course's 10 ms for one item and 50 ms for 1000 mean 40 ms for 999 items.
void add_course(lab::Outcome& outcome) {
  const Duration work = milliseconds(40) / 999;
  const Costs costs{milliseconds(10) - work, {}, work, std::numeric_limits<double>::infinity()};
  for (const auto& [plan, said_s] :
       {std::pair(loop(1000), 10.0), std::pair(one_call(1000), 0.05)}) {
    outcome.rows.push_back(example(lab::approximated("the course's 1,000 balances in " + plan.name,
                                                     fetch(plan, costs, 1)->last.seconds(), said_s,
                                                     1e-6, "s", "BEGINNER, fallacy 2")));
  }
}

lab::Outcome run(const lab::Setup& setup) {
  const Costs costs = costs_of(setup.settings);
  lab::Outcome outcome;
  add_plans(setup, costs, outcome);
  add_remedies(setup, costs, outcome);
  add_sizes(setup, costs, outcome);
  add_losses(setup, costs, outcome);
  add_course(outcome);
  if (setup.story) {
    constexpr int64_t items = 4;
    outcome.story = diagram({as_executed(loop(items), setup), as_executed(pipeline(items), setup),
                             as_executed(one_call(items), setup)},
                            costs);
  }
  if (setup.real) measure(setup, outcome);
  return outcome;
}

}  // namespace

}  // namespace remote_calls

lab::Lab calls() {
  lab::Lab lab;
  lab.question = "The same function, on another machine. What does a call cost now?";
  lab.summary = "local and remote calls: round trips, small messages, encodings, connections";
  lab.texts = "BEGINNER, fallacies 2 and 7";
  lab.rows = {"R65", "R66", "R79", "R80", "R81", "R82"};
  lab.parameters = {
      lab::duration("round-trip", "the time to the server and back", "10ms", "10us", "1s"),
      lab::whole("items", "how many items of 100 bytes the client needs", 1000, 2, 10'000),
      lab::duration("work", "how long the server takes to look one item up", "40us", "1us", "10ms"),
      lab::duration("overhead", "the server's processor time for a message", "10us", "1us", "1ms"),
      lab::real("bandwidth", "the bandwidth of the link", "10000", 1, 100'000, "Mbit/s"),
      lab::whole("handshakes", "round trips to open a connection: 1 for TCP, 2 with TLS 1.3", 2, 1,
                 5),
      lab::real("loss", "the probability that a message is lost, in the rows on loss", "0.005",
                0.0001, 0.1)};
  lab.key = "round-trip";
  lab.stops = {"20us", "100us", "500us", "2ms", "10ms", "30ms", "100ms"};
  lab.questions = {
      {"A loop looks up 1,000 balances in 40 ms. The balances move to a server with a round trip "
       "of 10 ms, on a link of 10 Gbit/s. How long does the loop take now?",
       "s",
       {},
       "10 s"},
      {"What helps most?",
       "",
       {"10 times the bandwidth", "a server 10 times as fast", "a server 10 times as near",
        "one call for all"},
       "one call for all"},
      {"That link carries a gigabyte in 0.8 s. A message costs 10 µs of processor time. How long "
       "does the gigabyte take in messages of 1 kB, if the sender never waits for a reply?",
       "s"}};
  lab.breaks = {
      {"hidden-loop",
       "\"latency is zero\": the library fetches each item when it is first used, whatever the "
       "program asked for"},
      {"no-pool", "\"transport cost is zero\": each call opens a connection of its own"},
      {"no-buffer", "\"transport cost is zero\": the buffer is flushed after every record"}};
  lab.real = true;
  lab.runs = 4000;
  lab.runs_least = 200;
  lab.runs_most = 200'000;
  lab.run = remote_calls::run;
  return lab;
}

}  // namespace coterie::labs
