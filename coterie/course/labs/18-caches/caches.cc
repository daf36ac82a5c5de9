// What does a cache cost besides memory? Bursts of queries when a copy expires, old values, and
// lost writes; each has a cure with a price of its own.
#include <utility>

#include <fmt/format.h>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/18-caches/diagram.h"
#include "coterie/course/labs/18-caches/experiments.h"
#include "coterie/course/labs/18-caches/theory.h"

namespace coterie::labs {

namespace {

using cache::Coherence;
using caching::Policy;
using caching::Stampede;
using lab::Row;
using picture::Curve;

constexpr size_t keys = 1'000;
constexpr uint64_t trials_per_run = 25, reads_per_run = 500;
constexpr Duration jitter = milliseconds(2);

std::string percent(const lab::Share& share) {
  return fmt::format("{:.1f} %", 100 * share.share());
}
std::string rounded(Duration time) {
  return time < seconds(1) ? fmt::format("{} ms", time.ms())
                           : fmt::format("{:.1f} s", time.seconds());
}
int64_t drift_ppm(const lab::Setup& setup) { return setup.breaks("slow-clock") ? -300'000 : 0; }

Curve running_curve(std::string name, const Stampede& found, double query_ms) {
  Curve curve{.name = std::move(name), .shape = Curve::Shape::line};
  int sample = Stampede::first_sample;
  for (const lab::Sample& running : found.running)
    curve.points.push_back({query_ms * sample++ / Stampede::samples_per_query, running.mean()});
  return curve;
}

void add_stampede(const lab::Setup& setup, lab::Outcome& outcome) {
  const caching::Crowd crowd{setup.settings.real("rate"), setup.settings.duration("query"),
                             setup.breaks("one-client")};
  const bool coalesce = !setup.breaks("no-coalescing");
  lab::Table table{"What one expiry costs", {"", "queries", "reads that wait"}};
  const auto measure = [&](const Policy& policy) {
    Stampede found = stampede(policy, crowd, setup.runs, mix_seed(setup.seed, table.lines.size()));
    table.lines.push_back({policy.name, fmt::format("{:.1f}", found.queries.mean()),
                           fmt::format("{:.1f}", found.waiting_reads.mean())});
    return found;
  };
  const Stampede plain = measure({"plain cache", {.coalesce = false}});
  const Stampede coalesced = measure({"one query for all who wait", {.coalesce = coalesce}});
  measure({"... and the old copy meanwhile", {.coalesce = coalesce, .stale_for = seconds(10)}});
  const Stampede early =
      measure({"early refresh, at random", {.coalesce = false, .early_refresh = 1}});

  const double reads = crowd.reads_per_query(), query_ms = crowd.query.seconds() * 1e3;
  outcome.rows = {simulated("queries of one expiry: plain cache", plain.queries,
                            caching::plain_stampede(reads), "", "1 + rate x query"),
                  simulated("... one query for all who wait", coalesced.queries, lab::Moments{1, 0},
                            "", "the others join it"),
                  simulated("... early refresh", early.queries, caching::early_stampede(reads), "",
                            "tends to e")};
  outcome.answers.push_back(answer_from(outcome.rows[0]));
  outcome.plots.push_back(
      {fmt::format("One copy expires, and the database gets {:.0f} {} for it", plain.queries.mean(),
                   plain.queries.mean() < 1.5 ? "query" : "queries"),
       {"time since the copy expired", "ms"},
       {"queries that are running", "", false, 0},
       {running_curve("plain cache", plain, query_ms),
        running_curve("one query for all", coalesced, query_ms),
        running_curve("early refresh", early, query_ms)},
       {{0, "expiry"}}});
  outcome.tables.push_back(std::move(table));
  outcome.finding = fmt::format(
      "When a copy that is read {} times a second expires, the database does the work of {} "
      "queries instead of one; with early refresh, that falls to {}.",
      lab::spoken(crowd.rate), lab::spoken(plain.queries.mean()),
      lab::spoken(early.queries.mean()));
}

void add_race(const lab::Setup& setup, lab::Outcome& outcome) {
  const Duration gap = setup.settings.duration("gap");
  const auto race = [&](bool fill_leases) {
    return caching::race(fill_leases, gap, jitter, trials_per_run * setup.runs,
                         mix_seed(setup.seed, 10));
  };
  const lab::Share plain = race(false);
  outcome.rows.push_back(example(simulated("a write just after a miss: the old value stays", plain,
                                           caching::overtaken(gap.seconds(), jitter.seconds()),
                                           "e^(-gap/jitter) / 2")));
  outcome.rows.push_back(lab::counted("with a lease to fill: the old value stays",
                                      race(!setup.breaks("no-fill-lease")).hits, 0, "times",
                                      "the late reply is not kept"));
  outcome.answers.push_back(
      {fmt::format("the old value stayed after {} of the writes that came {} after a query",
                   percent(plain), lab::spoken(gap)),
       "a slow reply can put it back", 2});
}

void add_expiry(const lab::Setup& setup, lab::Outcome& outcome) {
  const Duration set = setup.settings.duration("ttl"), change = setup.settings.duration("change");
  const auto expected = [&](Duration ttl) {
    return caching::stale_share(ttl.seconds() / change.seconds());
  };
  Curve measured{"expiry alone"}, theory{"expiry alone", Curve::Role::theory};
  for (const Duration ttl : {set / 4, set, set * 2, set * 4}) {
    const uint64_t trials = trials_per_run * setup.runs / (ttl == set ? 1 : 4);
    const lab::Share stale =
        caching::stale_hits(ttl, change, trials, mix_seed(setup.seed, 20 + measured.points.size()));
    measured.points.push_back(lab::point_of(ttl.seconds(), stale, expected(ttl)));
    if (ttl == set)
      outcome.rows.push_back(example(simulated("expiry alone: hits that are stale", stale,
                                               expected(ttl), "1 - (1 - e^-w)/w")));
  }
  for (Duration ttl = set / 8; ttl <= set * 4; ttl = ttl + set / 8)
    theory.points.push_back({ttl.seconds(), 100 * expected(ttl)});
  outcome.plots.push_back(
      {fmt::format(
           "A key changes every {} and its copy lives for {}: {:.0f} % of the hits are stale",
           lab::spoken(change), lab::spoken(set), outcome.rows.back().measured),
       {"time to live", "s"},
       {"hits that are stale", "%", false, 0},
       {theory, measured},
       {{set.seconds(), "as set"}}});
}

void add_far_copy(const lab::Setup& setup, lab::Outcome& outcome) {
  const Duration ttl = setup.settings.duration("ttl");
  const caching::Distance distance{setup.settings.duration("distance"), ttl,
                                   setup.settings.duration("change"), drift_ppm(setup)};
  lab::Table table{
      fmt::format("A copy near its readers, {} from the database and at times cut off for {}",
                  lab::spoken(distance.round_trip), lab::spoken(ttl * 2)),
      {"", "hits", "stale reads", "stalest", "slowest read", "slowest write"}};
  const auto measure = [&](const char* name, Coherence coherence, Duration time_to_live) {
    const caching::Staleness found = far_copy({name, {}, {coherence, time_to_live}}, distance,
                                              setup.runs, mix_seed(setup.seed, 12));
    table.lines.push_back({name, percent(found.hits), percent(found.stale), rounded(found.stalest),
                           rounded(found.slowest_read), rounded(found.slowest_write)});
    return found;
  };
  measure("expiry", Coherence::expiry, ttl);
  const auto invalidated = measure("invalidation", Coherence::invalidation,
                                   setup.breaks("no-expiry") ? ttl * 1'000'000 : ttl);
  const auto leased = measure("read leases", Coherence::leases, ttl);
  outcome.rows.push_back(lab::bounded("invalidation: the stalest read", Row::Claim::at_most,
                                      static_cast<double>(invalidated.stalest.ms()) / 1e3,
                                      ttl.seconds(), "s", "the time to live"));
  outcome.rows.push_back(
      lab::counted("read leases: stale reads", leased.stale.hits, 0, "reads", "the write waits"));
  outcome.tables.push_back(std::move(table));
}

void add_writes(const lab::Setup& setup, lab::Outcome& outcome) {
  lab::Table table{"A counter is written and read back 25 times; then its cache dies",
                   {"", "a write takes", "database writes", "queries", "writes lost"}};
  const auto lost = [&](const char* name, cache::Writes writes) {
    const caching::Written found = caching::write_and_crash(writes);
    table.lines.push_back({name, lab::spoken(found.write_ms.mean(), "ms"),
                           std::to_string(found.at_database), std::to_string(found.queries),
                           std::to_string(found.lost)});
    return found.lost;
  };
  lost("cache-aside", cache::Writes::aside);
  const uint64_t through =
      lost("write-through",
           setup.breaks("confirm-first") ? cache::Writes::behind : cache::Writes::through);
  lost("write-behind", cache::Writes::behind);
  outcome.rows.push_back(lab::counted("write-through: lost in a crash", through, 0, "writes",
                                      "the database confirms"));
  outcome.tables.push_back(std::move(table));
}

void add_eviction(const lab::Setup& setup, lab::Outcome& outcome) {
  const auto capacity = setup.settings.whole<size_t>("capacity");
  const double skew = setup.settings.real("skew");
  const lab::Share found = caching::hits(keys, capacity, skew, !setup.breaks("oldest-first"),
                                         reads_per_run * setup.runs, mix_seed(setup.seed, 13));
  Row row = simulated(fmt::format("LRU, {} of 1,000 keys: hits", capacity), found,
                      caching::hit_ratio(keys, capacity, skew), "Che's approximation");
  // Half a point for the approximation, and five errors since successive hits are not independent.
  row = fitted(within(row, 0.5 + 5 * row.standard_error));  // neither allowance is derived
  outcome.answers.push_back(answer_from(row));
  outcome.rows.push_back(std::move(row));
}

picture::Run story(const lab::Setup& setup) {
  const std::string& scene = setup.settings.choice("scene");
  if (scene == "stampede") return caching::draw_stampede(setup.settings.duration("query"));
  if (scene == "read-lease")
    return caching::draw_lease(setup.settings.duration("ttl"), drift_ppm(setup));
  return caching::draw_race(scene == "fill-lease" && !setup.breaks("no-fill-lease"));
}

lab::Outcome run(const lab::Setup& setup) {
  lab::Outcome outcome;
  add_stampede(setup, outcome);
  setup.at(0.5);
  add_race(setup, outcome);
  add_expiry(setup, outcome);
  add_far_copy(setup, outcome);
  add_writes(setup, outcome);
  add_eviction(setup, outcome);
  if (setup.story) outcome.story = story(setup);
  return outcome;
}

}  // namespace

lab::Lab caches() {
  lab::Lab lab;
  lab.question = "The cache answers nearly every read. What can go wrong?";
  lab.summary = "stampedes, invalidation races, stale copies, leases, write-behind, LRU";
  lab.texts = "BEGINNER, fallacy 2; Comprehensive Introduction, 11.1; Smith";
  lab.rows = {"R35", "R67", "R112"};
  lab.parameters = {
      lab::real("rate", "how often the popular key is read", "500", 50, 2'000, "a second"),
      lab::duration("query", "how long the database takes to answer a query", "200ms", "20ms",
                    "500ms"),
      lab::duration("gap", "the time between a query and the write that races with its reply",
                    "1ms", "1us", "20ms"),
      lab::duration("distance", "the round trip between a distant copy and the database", "150ms",
                    "1ms", "400ms"),
      lab::duration("ttl", "how long a copy or a read lease lasts", "10s", "1s", "2m"),
      lab::duration("change", "the mean time between two writes to a key", "30s", "2s", "1h"),
      lab::whole("capacity", "how many of 1,000 keys fit into the cache", 100, 10, 900),
      lab::real("skew", "the i-th most popular key is read in proportion to 1 / i^skew", "1", 0,
                1.3),
      lab::choice("scene", "what the space-time diagram shows",
                  {"race", "fill-lease", "stampede", "read-lease"})};
  lab.key = "rate";
  lab.stops = {"50", "100", "200", "300", "400", "500", "700"};
  lab.scene = "scene";
  lab.questions = {
      {"A page is read 500 times a second, from a cache. On a miss the reader asks the database, "
       "which takes 200 ms, and stores the result. The copy expires. How many queries does the "
       "database get?",
       "queries"},
      {"After each write the database tells the cache to drop its copy, and no message is lost. "
       "For how long can the cache serve the old value?",
       "",
       {"not at all", "until the message arrives", "until the copy expires"}},
      {"The cache has room for 100 of 1,000 keys, and evicts the least recently used. The second "
       "most popular key is read half as often as the first, the third a third as often, and so "
       "on. What share of the reads are hits?",
       "%"}};
  lab.breaks = {
      {"no-expiry",
       "copies never expire, as in the course: every invalidation is trusted to arrive"},
      {"no-coalescing", "every read that misses sends a query of its own"},
      {"no-fill-lease", "whatever the database replies is stored, however late it comes"},
      {"slow-clock", "the cache's clock runs 30 % slow, and the database does not allow for that"},
      {"confirm-first", "a write is acknowledged before the database has it"},
      {"oldest-first", "the oldest copy is evicted, however often it is read"},
      {"one-client", "the load test never sent a read while a query was running"}};
  lab.runs = 100;
  lab.runs_least = 4;
  lab.runs_most = 5'000;
  lab.run = run;
  return lab;
}

}  // namespace coterie::labs
