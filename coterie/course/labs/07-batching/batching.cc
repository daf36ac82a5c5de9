// How long should a request wait for company? A server that takes requests in batches, with three
// ways to say when a batch is complete; and the course's thousand balances, one by one and in one
// call. The course's numbers are those of its fallacy 2 (BEGINNER) and of exercise 3 (Module 01).
#include <algorithm>
#include <cmath>
#include <limits>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/07-batching/calls.h"
#include "coterie/course/labs/07-batching/diagram.h"
#include "coterie/course/labs/07-batching/plots.h"

namespace coterie::labs {

namespace {

using namespace batch;
using lab::Row;
using Policy = Plan::Policy;

// The course's two numbers, 10 ms for a call and 50 ms for one of 1,000 items, leave 40 us for each
// item. Where the rest of the 10 ms goes it does not say.
constexpr Duration item = nanoseconds(40'040);
constexpr CallCost on_the_way{(milliseconds(10) - item) / 2, {}, item};
constexpr CallCost at_the_server{{}, milliseconds(10) - item, item};
constexpr size_t balances = 1000;

constexpr size_t no_limit = 1'000'000'000;  // of a batch that ends by time alone

// What was served, all with the name that the table has for it.
struct Run {
  std::string name;
  Served served;
  double most_per_s = 0;  // that could be served

  // With more than that a mean would only tell how long the run was.
  std::string latency(double rate, double seconds) const {
    return rate < most_per_s ? time_text(seconds) : "ever longer";
  }
};

struct Found {
  Shop shop;
  // What batches cost in the simulation, and how many requests come; theory has those of `shop`.
  Cost done;
  double coming = 0;
  size_t best = 1, large = 1;
  std::vector<Run> runs;  // natural, lingering, best and large fixed size
};

// So many batches, but fewer where they are large; and never fewer than make honest errors.
uint64_t requests_of(double size, double batches, double batches_least) {
  constexpr double usual_size = 100;
  const double fitting = batches * std::min(1.0, usual_size / size);
  return static_cast<uint64_t>(std::ceil(size * std::max(fitting, batches_least)));
}

Found observe_all(const lab::Setup& setup) {
  Found found;
  Shop& shop = found.shop;
  shop.cost = {setup.settings.duration("sync").seconds(),
               setup.settings.duration("item").seconds()};
  shop.rate = setup.settings.whole<double>("rate");
  shop.linger_s = setup.settings.duration("linger").seconds();
  found.done = shop.cost;
  if (setup.breaks("free-items")) found.done.item_s = 0;
  found.coming = setup.breaks("day-rate") ? shop.rate / 5 : shop.rate;
  found.best = best_size(shop.cost, shop.rate);
  found.large = 10 * found.best;

  const auto add = [&](std::string name, const Plan& plan, uint64_t requests, double most) {
    const uint64_t stream = mix_seed(setup.seed, found.runs.size());
    found.runs.push_back(
        {std::move(name), serve(plan, found.done, found.coming, requests, stream), most});
    setup.at(0.15 * static_cast<double>(found.runs.size()));
  };
  const auto most = [&](double size) { return size / shop.cost.of(size); };
  const double natural_size = natural(shop.cost, shop.rate).size;
  const auto runs = static_cast<double>(setup.runs);
  // The nearer the server is to its limit, the more a batch is like those before it.
  const double memory = 1 / (1 - shop.rate * shop.cost.item_s);
  add("natural", {}, requests_of(std::max(natural_size, 20.0), runs, 320 * memory),
      1 / shop.cost.item_s);
  Plan lingers{Policy::lingering, no_limit, shop.linger_s};
  lingers.restart = setup.breaks("restart");
  const double lingering_size = 1 + shop.rate * shop.linger_s;
  add("lingering", lingers, requests_of(lingering_size, runs / 5, 100), most(lingering_size));
  for (const size_t size : {found.best, found.large}) {
    const auto full = static_cast<double>(size);
    const uint64_t requests = requests_of(full, runs / 2, 50);
    add(fmt::format("of {}", size), {Policy::fixed, size}, requests - requests % size, most(full));
  }
  return found;
}

lab::Table kinds_table(const Found& found) {
  lab::Table table{
      fmt::format("At {} requests a second", lab::number_text(found.shop.rate)),
      {"batches", "requests in one", "mean", "median", "99 of 100 within", "at most a second"}};
  for (const Run& run : found.runs) {
    const auto within = [&](double q) {
      const auto ns = static_cast<double>(run.served.latencies_ns.quantile(q));
      return run.latency(found.shop.rate, ns / 1e9);
    };
    table.lines.push_back({run.name, lab::number_text(std::round(10 * run.served.size.mean()) / 10),
                           run.latency(found.shop.rate, run.served.latency_s.mean()), within(0.5),
                           within(0.99), lab::number_text(std::round(run.most_per_s))});
  }
  return table;
}

void add_batches(const Found& found, std::vector<Row>& rows) {
  const Shop& shop = found.shop;
  const auto in_ms = [](const lab::Sample& sample, std::string name, double expected_s,
                        std::string reference) {
    return lab::estimated(std::move(name), 1e3 * sample.mean(), 1e3 * expected_s,
                          1e3 * sample.standard_error(), "ms", std::move(reference));
  };
  const Expected expected = natural(shop.cost, shop.rate);
  const Served& free = found.runs[0].served;
  rows.push_back(simulated("natural: requests in a batch", free.size, expected.size, "",
                           "la/(1-lc), Bailey 1954"));
  rows.push_back(in_ms(free.latency_s, "natural: from request to answer", expected.latency_s,
                       "near 1.5 a/(1-lc)"));

  const Served& lingers = found.runs[1].served;
  rows.push_back(simulated("lingering: requests in a batch", lingers.size,
                           1 + shop.rate * shop.linger_s, "", "1 + l t"));
  rows.push_back(lab::bounded("lingering: longest wait for company", Row::Claim::at_most,
                              1e3 * lingers.company_most_s, 1e3 * shop.linger_s, "ms",
                              "the time it may linger"));

  const Served& large = found.runs[3].served;
  const auto size = static_cast<double>(found.large);
  rows.push_back(in_ms(large.company_s, fmt::format("batches of {}: wait for company", found.large),
                       company_s(shop.rate, size), "(b-1)/2l"));
  rows.push_back(in_ms(
      large.latency_s, fmt::format("batches of {}: from request to answer", found.large),
      fixed_latency_s(shop.cost, shop.rate, size), "(b-1)/2l + a + cb + queue, Kingman 1962"));
  // The queue's part is an upper bound, and small.
  Row& near = rows.back();
  near.claim = Row::Claim::near;
  near.tolerance = 5 * near.standard_error + *near.predicted -
                   1e3 * (company_s(shop.rate, size) + shop.cost.of(size));

  // In each simulation what is counted at the door is rate x latency to the last digit; here the
  // latency is that of theory.
  const double inside = shop.rate * expected.latency_s;
  rows.push_back(lab::bounded("natural: requests inside, by counting heads", Row::Claim::near,
                              free.inside, inside, "", "L = lW, Little 1961"));
  const double arrivals_error = 1 / std::sqrt(static_cast<double>(free.answered));
  rows.back().standard_error =
      inside * (free.latency_s.standard_error() / expected.latency_s + arrivals_error);
  rows.back().tolerance = 4 * rows.back().standard_error;
}

// The last batch is rarely full.
void add_last(const lab::Setup& setup, std::vector<Row>& rows) {
  const auto answered = [&](Policy policy) {
    return serve({policy, 10, 0.005}, {0.001, 0.00001}, 1000, 1003, mix_seed(setup.seed, 20))
        .answered;
  };
  rows.push_back(
      example(lab::counted("1,003 requests, 10 in a batch: answered", answered(Policy::fixed), 1000,
                           "", "the last 3 wait for ever")));
  rows.push_back(lab::counted(
      "1,003 requests, 10 in a batch or 5 ms: answered",
      answered(setup.breaks("no-linger") ? Policy::fixed : Policy::lingering), 1003, "", "all"));
}

void add_capacity(bool free_items, std::vector<Row>& rows) {
  const std::pair<size_t, double> published[] = {{1, 99.6}, {10, 962}, {100, 7143}, {1000, 20'000}};
  for (const auto& [size, a_second] : published) {
    const Served served = serve({Policy::fixed, size}, {0.01, free_items ? 0 : 0.00004},
                                std::numeric_limits<double>::infinity(), 10 * size, 1);
    rows.push_back(lab::approximated(
        fmt::format("a sync of 10 ms, batches of {}", lab::number_text(static_cast<double>(size))),
        std::round(10 * static_cast<double>(served.answered) / served.last_answer_s) / 10, a_second,
        size == 1 ? 0.05 : 0.5, "a second", "b/(10 ms + 40 us b)"));
  }
}

struct Calls {
  const char* name;
  Wanted wanted;
  double expected_s;
  std::optional<double> course_s;
};

void add_calls(const lab::Setup& setup, lab::Outcome& outcome) {
  const double item_s = item.seconds();
  CallCost cost = setup.breaks("calls-are-work") ? at_the_server : on_the_way;
  if (setup.breaks("free-items")) cost.item = {};
  const Calls all[] = {{"one by one", {balances, 1, 1}, 10, 10},
                       {"10 at a time", {balances, 1, 10}, 1 + 9 * item_s, {}},
                       {"all calls at once", {balances, 1, balances}, 0.05, {}},
                       {"one call for all", {balances, balances, 1}, 0.05, 0.05}};
  lab::Table table{"1,000 balances from a server; a call takes 10 ms, nearly all of it ...",
                   {"", "on the way", "as work of the server"}};
  for (const Calls& one : all) {
    const double way_s = time_of(one.wanted, on_the_way).seconds();
    const double work_s = time_of(one.wanted, at_the_server).seconds();
    table.lines.push_back(
        {one.name, fmt::format("{:.3f} s", way_s), fmt::format("{:.3f} s", work_s)});
    outcome.rows.push_back(lab::approximated(fmt::format("1,000 balances, {}", one.name),
                                             time_of(one.wanted, cost).seconds(), one.expected_s,
                                             1e-6, "s", "BEGINNER, fallacy 2"));
    if (!one.course_s) outcome.rows.back().reference = "the third way";
  }
  outcome.tables.push_back(std::move(table));
}

lab::Outcome run(const lab::Setup& setup) {
  const Found found = observe_all(setup);
  const Shop& shop = found.shop;
  const double natural_s = found.runs[0].served.latency_s.mean();
  lab::Outcome outcome;
  outcome.plots = {sizes_plot(shop, found.done, natural_s, found.runs[2].served.latency_s.mean(),
                              setup.runs, mix_seed(setup.seed, 10)),
                   rates_plot(shop, found.done, setup.runs, mix_seed(setup.seed, 11))};
  setup.at(0.9);
  outcome.tables = {kinds_table(found)};
  add_batches(found, outcome.rows);
  add_last(setup, outcome.rows);
  add_calls(setup, outcome);
  add_capacity(setup.breaks("free-items"), outcome.rows);

  const double best_s = found.runs[2].served.latency_s.mean();
  const double one_by_one = std::round(1 / shop.cost.of(1));
  outcome.finding =
      shop.rate < one_by_one
          ? fmt::format("At {} requests a second, this server keeps up even without batches.",
                        lab::number_text(shop.rate))
          : fmt::format(
                "One by one this server answers {} requests a second; in batches it "
                "answers all {} that arrive.",
                lab::number_text(one_by_one), lab::number_text(shop.rate));
  outcome.finding += fmt::format(
      " Natural batches take {} on average; batches of the best fixed size, {}, take {}.",
      time_text(natural_s), found.best, time_text(best_s));
  const double linger_s = found.runs[1].served.latency_s.mean();
  outcome.answers = {{fmt::format("{} against {} and {}", time_text(natural_s), time_text(best_s),
                                  time_text(linger_s)),
                      "",
                      natural_s <= std::min(best_s, linger_s) ? 0
                      : best_s <= linger_s                    ? 1
                                                              : 2},
                     answer_from(outcome.row("1,000 balances, all calls at once")),
                     answer_from(outcome.row("1,003 requests, 10 in a batch: answered"))};
  if (setup.story) outcome.story = tell_batches(shop.cost, shop.rate, setup.seed);
  return outcome;
}

std::string refuse(const lab::Settings& settings) {
  const double item_s = settings.duration("item").seconds();
  const auto rate = settings.whole<double>("rate");
  if (rate * item_s <= 0.9) return "";
  return fmt::format(
      "{} requests a second that take {} each would keep the server over 90 % busy: use at most "
      "{:.0f}",
      settings.whole("rate"), settings.text("item"), std::floor(0.9 / item_s));
}

}  // namespace

lab::Lab batching() {
  lab::Lab lab;
  lab.question = "How long should a request wait for its batch to fill?";
  lab.summary = "fixed, lingering and natural batches: latency and throughput";
  lab.texts = "BEGINNER, fallacy 2; Module 01, exercise 3";
  lab.rows = {"R46", "R66"};
  lab.parameters = {
      lab::whole("rate", "requests that arrive", 50'000, 200, 90'000, "a second"),
      lab::duration("sync", "what a batch costs, however small it is", "1ms", "200us", "5ms"),
      lab::duration("item", "the extra cost of each request in a batch", "10us", "1us", "100us"),
      lab::duration("linger", "how long a lingering batch waits for more requests", "5ms", "500us",
                    "50ms")};
  lab.key = "rate";
  lab.stops = {"500", "1000", "2000", "5000", "10000", "20000", "50000", "90000"};
  lab.questions = {
      {"A server needs 1 ms for a batch, plus 10 us for each request in it; 50,000 requests arrive "
       "per second. It is idle, and one request is waiting. What should it wait for?",
       "",
       {"nothing: begin at once", "until a batch is full", "a few milliseconds for more"}},
      {"You need 1,000 balances. A call takes 10 ms, nearly all of it on the network: one call "
       "after another takes 10 s, a single call for all 0.05 s. How long do 1,000 calls take if "
       "you send them without waiting for replies?",
       "s"},
      {"A queue forwards its messages whenever 10 have gathered, as in the course's exercise. "
       "1,003 messages arrive. How many does it forward?",
       "messages"}};
  lab.breaks = {
      {"no-linger",
       "a batch is sent only when it is full, as in the course's queue with its batch_size: the "
       "last requests wait for ever"},
      {"restart", "each request restarts the linger timer: under steady load it never expires"},
      {"free-items",
       "a batch costs the same whatever is in it, as the course's 200-fold speed-up suggests"},
      {"day-rate",
       "batch sizes and times were chosen for the daytime load; at night the load is a fifth of "
       "that"},
      {"calls-are-work",
       "the time of a call is assumed to be spent on the network, but it is work on the server"}};
  lab.runs = 10'000;
  lab.runs_least = 1'000;
  lab.runs_most = 1'000'000;
  lab.run = run;
  lab.refuse = refuse;
  return lab;
}

}  // namespace coterie::labs
