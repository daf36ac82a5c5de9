// How long do clients call an address that their service has left? For the lease in the registry
// and the time to live in their caches together, unless they react to a failure.
#include <algorithm>
#include <cmath>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/30-names/identifiers.h"
#include "coterie/course/labs/30-names/move.h"
#include "coterie/course/labs/30-names/theory.h"

namespace coterie::labs {

namespace discovery {
namespace {

using lab::Row;
using picture::Curve;

// Many clients, each in a run of its own.
struct Clients {
  lab::Sample failed;
  std::vector<lab::Share> failing;  // in each second after the change
  double last_failure_s = 0;
  uint64_t misdelivered = 0;
};

Clients observe_many(const Move& move, uint64_t runs, uint64_t seed) {
  Clients clients;
  clients.failing.assign(static_cast<size_t>(move.watched_s()), {0, runs});
  for (uint64_t i = 0; i < runs; ++i) {
    const Calls calls = observe(move, mix_seed(seed, i));
    clients.failed.add(static_cast<double>(calls.failed.size()));
    clients.misdelivered += calls.misdelivered;
    for (const Duration at : calls.failed) {
      clients.failing[static_cast<size_t>(at.ms() / 1000)].hits += 1;
      clients.last_failure_s = std::max(clients.last_failure_s, std::floor(at.seconds()));
    }
  }
  return clients;
}

Move move_of(const lab::Setup& setup, std::string_view scene) {
  return {.change = scene == "planned"         ? Change::planned
                    : scene == "reused"        ? Change::address_reused
                    : scene == "registry-down" ? Change::registry_down
                                               : Change::crash,
          .lease = setup.settings.duration("lease"),
          .time_to_live = setup.settings.duration("ttl"),
          .resolves_once = scene == "fixed" || setup.breaks("fixed-address"),
          .reports_failures = scene == "asks-again",
          .uses_stale = !setup.breaks("no-stale"),
          .drains = !setup.breaks("no-drain"),
          .checks_identifier = !setup.breaks("address-as-identity")};
}

Curve failing_curve(std::string name, const Clients& clients, Curve::Shape shape) {
  Curve curve{std::move(name), Curve::Role::measured, {}, shape};
  const size_t stride = shape == Curve::Shape::steps ? 1 : 1 + clients.failing.size() / 20;
  for (size_t second = 0; second < clients.failing.size(); second += stride) {
    const lab::Share& share = clients.failing[second];
    const double failing = std::min(1.0, share.share());
    curve.points.push_back(
        {static_cast<double>(second), 100 * failing, 100 * share.standard_error(failing)});
  }
  return curve;
}

lab::Answer answer_without_cache(Move move, const lab::Setup& setup) {
  move.time_to_live = {};
  const Clients clients = observe_many(move, setup.runs / 5, mix_seed(setup.seed, 4));
  const lab::Share& failing = clients.failing[1];
  const size_t choice = failing.hits == 0 ? 0 : failing.hits < failing.count ? 1 : 2;
  return {lab::spoken(100 * failing.share(), "%"),
          "the registry lists the dead instance until its lease ends", choice};
}

void add_moves(const lab::Setup& setup, lab::Outcome& outcome) {
  const auto few = [&](std::string_view scene) {
    return observe_many(move_of(setup, scene), setup.runs / 20, mix_seed(setup.seed, 2));
  };
  const Move move = move_of(setup, "crash");
  const double lease = move.lease.seconds(), ttl = move.time_to_live.seconds();
  const Clients cached = observe_many(move, setup.runs, mix_seed(setup.seed, 1));
  const Clients asking = few("asks-again");
  const auto most = [](const Clients& clients) {
    return static_cast<uint64_t>(clients.failed.most());
  };
  outcome.rows = {simulated("a crash: failed calls of a client", cached.failed,
                            expect_failed_calls(lease, ttl), "calls", "(T-1)/2 + 5L/12"),
                  lab::bounded("... the last of them, after", Row::Claim::at_most,
                               cached.last_failure_s, lease + ttl, "s", "L + T"),
                  lab::counted("... failed calls if it asks again at once", most(asking), 1, "",
                               "the first, and no other"),
                  lab::counted("a planned move: failed calls", most(few("planned")), 0, "calls",
                               "withdraw, wait T, stop"),
                  lab::counted("the registry dies: failed calls", most(few("registry-down")), 0,
                               "calls", "the last answer is used"),
                  lab::counted("calls done by the address's next owner", few("reused").misdelivered,
                               0, "calls", "a call names its instance")};

  Curve theory{"registry and cache", Curve::Role::theory};
  for (int second = 0; second < move.watched_s(); ++second)
    theory.points.push_back({1.0 * second, 100 * expect_failing_share(second + 0.5, lease, ttl)});
  const std::string last = lab::spoken(cached.last_failure_s, "s");
  outcome.plots.push_back(
      {fmt::format("The service is back at once, and calls still fail {} later", last),
       {"since the crash", "s"},
       {"calls that fail", "%", false, 0, 100},
       {theory, failing_curve(theory.name, cached, Curve::Shape::usual),
        failing_curve("a fixed address", few("fixed"), Curve::Shape::steps),
        failing_curve("asks again after a failure", asking, Curve::Shape::steps)},
       {{ttl, "time to live"}}});
  outcome.finding = fmt::format(
      "With a time to live of {} and a lease of {}, clients still call the old address after {}. A "
      "client loses {:.0f} calls on average; one that reports a failure to its resolver loses {}.",
      lab::spoken(move.time_to_live.seconds(), "s"), lab::spoken(move.lease.seconds(), "s"), last,
      cached.failed.mean(), most(asking));
  outcome.answers = {answer_from(outcome.rows[1]), answer_without_cache(move, setup)};
}

void add_random_identifiers(const lab::Setup& setup, lab::Outcome& outcome) {
  const auto bits = setup.settings.whole<int>("bits");
  const double values = std::ldexp(1.0, bits);
  const std::vector<double> firsts =
      first_collisions(bits, setup.breaks("cloned"), 2 * setup.runs, mix_seed(setup.seed, 3));
  lab::Sample sample;
  for (const double first : firsts) sample.add(first);
  outcome.rows.push_back(simulated("random identifiers until one repeats", sample,
                                   expect_first_collision(values), "", "sqrt(pi N/2) + 2/3"));
  outcome.answers.push_back(answer_from(outcome.rows.back()));

  Curve measured{"random identifiers"}, theory{measured.name, Curve::Role::theory};
  for (int i = 0; i <= 48; ++i) {
    const double drawn = std::round(std::sqrt(values) * i / 12);
    const double expected = collision_probability(drawn, values);
    theory.points.push_back({drawn, 100 * expected});
    if (i % 3 != 0) continue;
    lab::Share share;
    for (const double first : firsts) share.add(first <= drawn);
    measured.points.push_back(lab::point_of(drawn, share, expected));
  }
  outcome.plots.push_back(
      {fmt::format("Of {} possible identifiers, one repeats after {} on average",
                   lab::number_text(values), lab::number_text(std::round(sample.mean()))),
       {"identifiers made"},
       {"runs with a collision", "%", false, 0, 100},
       {theory, measured},
       {}});
}

lab::Table widths_table() {
  lab::Table table{"By the formula: how many random identifiers may be made",
                   {"random bits", "a risk of 1 in a million", "of 1 in 2"}};
  for (const int bits : {32, 64, 122}) {
    const auto count = [&](double risk) {
      const double drawn = std::floor(drawn_for_collision(risk, std::ldexp(1.0, bits)));
      return drawn < 1e6 ? lab::number_text(drawn) : fmt::format("{:.1e}", drawn);
    };
    table.lines.push_back(
        {bits == 122 ? "122, a UUID" : std::to_string(bits), count(1e-6), count(0.5)});
  }
  return table;
}

void add_snowflakes(const lab::Setup& setup, std::vector<Row>& rows) {
  const int64_t step_ms = setup.settings.duration("step").ms();
  const SnowflakeCounts counts =
      observe_snowflakes({step_ms, setup.breaks("cloned"), setup.breaks("trust-clock")});
  rows.push_back(lab::counted("Snowflake, a clock set back: duplicates", counts.duplicates, 0, "",
                              "time, worker, counter"));
  rows.push_back(lab::counted("... it refuses for", counts.refused,
                              static_cast<uint64_t>(step_ms - 1), "ms",
                              "until its last millisecond"));
}

lab::Outcome run(const lab::Setup& setup) {
  lab::Outcome outcome;
  add_moves(setup, outcome);
  setup.at(0.8);
  add_random_identifiers(setup, outcome);
  add_snowflakes(setup, outcome.rows);
  outcome.tables = {widths_table()};
  if (setup.story) outcome.story = tell(move_of(setup, setup.settings.choice("scene")), setup.seed);
  return outcome;
}

}  // namespace
}  // namespace discovery

lab::Lab names() {
  lab::Lab lab;
  lab.question = "The service has moved. How long do clients call its old address?";
  lab.summary = "names, addresses and identifiers: a registry, leases, caches, collisions";
  lab.texts = "BEGINNER, fallacy 5; Module 01, 4; Comprehensive Introduction, 2";
  lab.rows = {"R76", "R119"};
  lab.parameters = {
      lab::duration("ttl", "time to live: how long a client keeps an answer", "30s", "0s", "5m"),
      lab::duration("lease", "how long the registry lists a silent instance", "30s", "3s", "5m"),
      lab::whole("bits", "how many bits a random identifier has", 20, 8, 24),
      lab::duration("step", "how far a Snowflake generator's clock is set back", "100ms", "2ms",
                    "10s"),
      lab::choice("scene", "what the diagram shows",
                  {"crash", "asks-again", "fixed", "planned", "reused", "registry-down"})};
  lab.key = "ttl";
  lab.stops = {"0s", "2s", "5s", "10s", "20s", "30s", "1m", "2m"};
  lab.scene = "scene";
  lab.questions = {{"A service crashes, and is back at once at another address. The registry drops "
                    "an instance that is silent for 30 s; clients keep the registry's answers for "
                    "30 s. How long after the crash does the last call fail?",
                    "s"},
                   {"Now the clients ask the registry before every call, and pick one of its "
                    "addresses at random. How many calls fail just after the crash?",
                    "",
                    {"none", "half of them", "all"}},
                   {"Each instance picks an identifier at random from a million possible ones (20 "
                    "bits). How many identifiers are picked, on average, until one repeats?",
                    "identifiers"}};
  lab.breaks = {
      {"fixed-address",
       "the client looks the name up once, at its start: \"topology does not change\""},
      {"no-drain", "an instance stops as soon as it has left the registry"},
      {"no-stale", "an expired answer is thrown away even when the registry is silent"},
      {"address-as-identity", "a process carries out whatever arrives at its address"},
      {"cloned", "two machines start from one image, with its random state and its worker number"},
      {"trust-clock", "the Snowflake generator does not check whether its clock has gone back"}};
  lab.runs = 1000;
  lab.runs_least = 50;
  lab.runs_most = 20'000;
  lab.run = discovery::run;
  return lab;
}

}  // namespace coterie::labs
