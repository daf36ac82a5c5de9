// GitHub's incident of 21 October 2018, replayed with this project's algorithms: the same partition
// meets a design like theirs and three others. What does each lose, and how long is it away?
#include <algorithm>
#include <array>
#include <cmath>
#include <string>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/31-incident/replay.h"
#include "coterie/course/labs/31-incident/theory.h"

namespace coterie::labs {

namespace outage_2018 {

namespace {

using lab::spoken;
using picture::Curve;

// In the order of Design.
constexpr std::array<const char*, 4> design_names = {"asynchronous", "no-failover", "synchronous",
                                                     "raft"};

struct Measured {
  lab::Sample missing, away_s, before_ms, after_ms;
  std::vector<picture::PlotPoint> only_east, only_west;  // means
};
using Designs = std::array<Measured, 4>;

double in_ms(Duration duration) { return duration.seconds() * 1e3; }
std::string writes_text(const lab::Sample& sample) {
  return lab::number_text(std::round(sample.mean()));
}

Script script_of(const lab::Setup& setup) {
  return {setup.settings.duration("partition"),
          setup.breaks("quiet-drill") ? Duration() : setup.settings.duration("writes-on"),
          setup.settings.whole<double>("rate")};
}

Deployment deployment_of(const lab::Setup& setup, size_t index) {
  Deployment deployment{.design = static_cast<Design>(index),
                        .across_country = setup.settings.duration("delay"),
                        .timeout = setup.settings.duration("timeout"),
                        .falls_back = setup.breaks("fall-back"),
                        .no_quorum = setup.breaks("no-quorum"),
                        .answers_early = setup.breaks("early-answer")};
  if (setup.breaks("one-room")) deployment.across_country = within_site;
  if (setup.breaks("promote-anywhere") && deployment.design == Design::no_failover)
    deployment.design = Design::asynchronous;
  return deployment;
}

Measured measure(const lab::Setup& setup, Deployment deployment) {
  Measured all;
  const auto runs = static_cast<double>(setup.runs);
  for (uint64_t run = 0; run < setup.runs; ++run) {
    deployment.seed = mix_seed(setup.seed, run);
    const Replay one = replay(deployment, script_of(setup));
    all.missing.add(static_cast<double>(one.missing));
    all.away_s.add(one.away.seconds());
    all.before_ms.add(in_ms(one.write_before));
    all.after_ms.add(in_ms(one.write_after));
    all.only_east.resize(one.moments.size());
    all.only_west.resize(one.moments.size());
    for (size_t i = 0; i < one.moments.size(); ++i) {
      all.only_east[i].x = all.only_west[i].x = one.moments[i].at_s;
      all.only_east[i].y += static_cast<double>(one.moments[i].only_east) / runs;
      all.only_west[i].y += static_cast<double>(one.moments[i].only_west) / runs;
    }
  }
  return all;
}

picture::Plot divergence_plot(const Designs& designs, Duration partition) {
  const auto& [asynchronous, no_failover, synchronous, raft_group] = designs;
  picture::Plot plot;
  plot.title =
      asynchronous.missing.most() > 0
          ? fmt::format(
                "After the failover, {} writes exist only at East, and all new writes only at West",
                writes_text(asynchronous.missing))
          : fmt::format("After this partition of {} no write is left behind", spoken(partition));
  plot.x = {"time since East was cut off", "s"};
  plot.y = {"confirmed writes that only one site has", "", false, 0};
  plot.marks = {{partition.seconds(), "network is back"}};
  const auto add = [&](const char* name, const std::vector<picture::PlotPoint>& points) {
    plot.curves.push_back({name, Curve::Role::measured, points, Curve::Shape::line});
  };
  add("East, without failover", no_failover.only_east);
  add("West", asynchronous.only_west);
  add("East", asynchronous.only_east);
  return plot;
}

lab::Table designs_table(const Designs& designs, int64_t calls) {
  lab::Table table{
      fmt::format("The same partition in four designs; a page makes {} writes in a row", calls),
      {"", "confirmed, then missing", "down for", "page time before", "page time after"}};
  const auto page = [&](double write_ms) {
    return spoken(Duration{std::llround(write_ms * 1e6) * calls});
  };
  for (size_t i = 0; i < designs.size(); ++i) {
    const Measured& one = designs[i];
    const std::string least = page(one.after_ms.least()), most = page(one.after_ms.most());
    table.lines.push_back({design_names[i], writes_text(one.missing),
                           spoken(one.away_s.mean(), "s"), page(one.before_ms.mean()),
                           least == most ? least : fmt::format("{} to {}", least, most)});
  }
  return table;
}

lab::Row away_row(const char* name, const Measured& design, Duration expected, Duration tolerance,
                  const char* why) {
  return within(simulated(name, design.away_s, expected.seconds(), "s", why), tolerance.seconds());
}

std::vector<lab::Row> rows_of(const Designs& designs, const lab::Setup& setup) {
  const auto& [asynchronous, no_failover, synchronous, raft_group] = designs;
  const lab::Settings& settings = setup.settings;
  const Duration partition = settings.duration("partition"), timeout = settings.duration("timeout"),
                 far = settings.duration("delay");
  const std::optional<bool> failover = fails_over(partition, timeout);
  const bool moved = failover.value_or(false);
  const double missing = moved ? unreplicated_writes(settings.whole<double>("rate"),
                                                     settings.duration("writes-on"), partition)
                               : 0;
  const auto none_missing = [](const char* name, const Measured& design, const char* why) {
    return lab::counted(name, static_cast<uint64_t>(std::ceil(design.missing.mean())), 0, "", why);
  };
  std::vector<lab::Row> rows = {
      simulated(
          "asynchronous: confirmed writes missing", asynchronous.missing, missing, "",
          moved ? "rate x writes-on; the default rate is fitted to GitHub's 954" : "no failover"),
      simulated("... a write afterwards", asynchronous.after_ms,
                in_ms(write_time(moved ? far : within_site)), "ms", "to the primary and back"),
      example(away_row("... down for", asynchronous, std::min(partition, timeout),
                       failover_margin(timeout),
                       moved ? "about one timeout" : "about the partition")),
      none_missing("no failover: confirmed writes missing", no_failover, "West catches up"),
      away_row("... but down for", no_failover, partition,
               probe_interval(timeout) + write_time(far), "the whole partition"),
      none_missing("synchronous: confirmed writes missing", synchronous,
                   "the new primary has them all"),
      simulated("... but every write takes", synchronous.before_ms,
                in_ms(write_time(within_site, far)), "ms", "waits for West"),
      none_missing("Raft: confirmed writes missing", raft_group, "a majority has each write"),
      simulated("... and a write takes", raft_group.before_ms,
                in_ms(write_time(within_site, along_coast)), "ms", "waits for the nearer site")};
  if (failover) {
    rows[0].standard_error = std::sqrt(missing / static_cast<double>(setup.runs));
    // The default rate was chosen so that this comes out near the 954 writes of GitHub's report.
    rows[0].fitted = true;
  } else {
    for (lab::Row* row : {&rows[0], &rows[1]})
      *row = lab::told(row->name, row->measured, row->standard_error, row->unit,
                       "a failover may or may not happen");
  }
  return rows;
}

picture::Run draw(const lab::Setup& setup) {
  const auto index = static_cast<size_t>(
      std::find(design_names.begin(), design_names.end(), setup.settings.choice("story")) -
      design_names.begin());
  const Deployment deployment = deployment_of(setup, index);
  Script script = script_of(setup);
  script.batch = seconds(2);  // few enough to be seen apart
  const Replay result = replay(deployment, script);
  picture::Run run = draw_replay(deployment, script);
  run.title = fmt::format(
      "East is cut off for {} ({}): down for about {:.0f} s, and {}", spoken(script.partition),
      design_names[index], result.away.seconds(),
      result.missing > 0 ? "confirmed writes stay behind" : "nothing confirmed is missing");
  return run;
}

lab::Outcome run(const lab::Setup& setup) {
  Designs designs;
  for (size_t i = 0; i < designs.size(); ++i) {
    setup.at(static_cast<double>(i) / 4);
    designs[i] = measure(setup, deployment_of(setup, i));
  }
  const Measured &asynchronous = designs[0], &no_failover = designs[1];
  const Duration partition = setup.settings.duration("partition");
  lab::Outcome outcome;
  outcome.rows = rows_of(designs, setup);
  outcome.plots = {divergence_plot(designs, partition)};
  outcome.tables = {designs_table(designs, setup.settings.whole("calls"))};
  if (setup.story) outcome.story = draw(setup);
  const std::string waiting =
      fmt::format("down for {}, with {} writes missing", spoken(no_failover.away_s.mean(), "s"),
                  writes_text(no_failover.missing));
  outcome.finding =
      asynchronous.missing.most() == 0
          ? fmt::format(
                "This partition of {} leaves no write behind. Writes are left behind only if a "
                "failover happens while only the old primary has them.",
                spoken(partition))
          : fmt::format(
                "The failover works, and it is what causes the damage: {} confirmed writes are "
                "left behind at East, the primary cannot move back, and a write takes {} instead "
                "of {}. {} the database is {}.",
                writes_text(asynchronous.missing), spoken(asynchronous.after_ms.mean(), "ms"),
                spoken(asynchronous.before_ms.mean(), "ms"),
                no_failover.missing.most() == 0 ? "Without a failover,"
                                                : "In the second design, too,",
                waiting);
  outcome.answers = {answer_from(outcome.rows[0]),
                     {fmt::format("West lacks {} writes", writes_text(asynchronous.missing)),
                      "after a failover each site has writes that the other lacks", 2},
                     {waiting, "one primary, one history", 0}};
  // The questions take for granted that the first design fails over, and that the second does not.
  if (asynchronous.missing.most() == 0) outcome.answers[1].choice.reset();
  if (no_failover.missing.most() > 0) outcome.answers[2].choice.reset();
  return outcome;
}

}  // namespace

}  // namespace outage_2018

lab::Lab incident() {
  lab::Lab lab;
  lab.question = "The network is back after 43 seconds. Why is the service not?";
  lab.summary = "GitHub on 21 October 2018, replayed: a primary with a backup against Raft";
  lab.texts = "Module 01, 2.2 and exercise 1; BEGINNER, 8.1; Smith";
  lab.rows = {"R10", "R11", "R148", "R149"};
  lab.parameters = {
      lab::duration("partition", "how long East is cut off (reported)", "43s", "1s", "3m"),
      lab::duration("timeout", "how long until a silent primary is replaced (assumed)", "10s", "2s",
                    "1m"),
      lab::whole("rate",
                 "how many writes a second the application makes (default fitted to the report)",
                 190, 20, 2'000),
      lab::duration("writes-on",
                    "how long East's application keeps writing once it is cut off (assumed)", "5s",
                    "1s", "1m"),
      lab::duration("delay", "how long a message takes from coast to coast (assumed)", "30ms",
                    "2ms", "40ms"),
      lab::whole("calls", "how many writes in a row one web page needs (an example)", 50, 1, 1'000),
      lab::choice("story", "which design the diagram shows",
                  {outage_2018::design_names.begin(), outage_2018::design_names.end()})};
  lab.key = "partition";
  lab.stops = {"2s", "4s", "7s", "15s", "30s", "43s", "1m", "2m"};
  lab.scene = "story";
  lab.questions = {
      {"The primary database, at the site East, confirms 190 writes a second and copies them to a "
       "backup at West afterwards. East is cut off, and its application keeps writing for 5 s. An "
       "automatic failover makes West the primary. How many confirmed writes does West lack?",
       "writes"},
      {"After 43 s the network is back, and the application writes to West. What becomes of East?",
       "",
       {"it catches up, and is the primary again", "it sends West what is missing",
        "it can be neither the primary nor a backup"}},
      {"What if there had been no automatic failover?",
       "",
       {"43 s of outage, and nothing is missing", "the same writes are missing",
        "more writes are missing"}}};
  lab.breaks = {
      {"promote-anywhere",
       "any backup may be promoted, in any region: the course's \"redirects requests to a "
       "backup\""},
      {"fall-back",
       "the synchronous primary waits for half a second, and then continues without its backup"},
      {"no-quorum", "East's voter needs no majority to drop the synchronous backup"},
      {"early-answer", "Raft's leader confirms a write when it is in its own log"},
      {"one-room", "latency is assumed to be zero: the failover was tested with West next door"},
      {"quiet-drill", "the failover was tested while nobody was writing"}};
  lab.runs = 50;
  lab.runs_least = 1;
  lab.runs_most = 400;
  lab.run = outage_2018::run;
  return lab;
}

}  // namespace coterie::labs
