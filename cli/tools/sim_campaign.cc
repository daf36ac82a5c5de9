// Many seeds, and the results of shards put together. See sim_run.h.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <string_view>

#include <fmt/format.h>

#include "cli/common/complain.h"
#include "cli/common/exit_codes.h"
#include "cli/common/files.h"
#include "cli/common/terminal.h"
#include "cli/tools/seed_processes.h"
#include "cli/tools/sim_run.h"
#include "coterie/tools/checker/timeline.h"
#include "coterie/tools/trial/checks/reach.h"

namespace coterie::cli {

namespace {

// Above that share of vacuous runs the campaign itself proves too little.
constexpr uint64_t vacuous_percent_max = 10;
// A million seeds that failed.
constexpr size_t results_bytes_max = 1u << 30;

bool all_paths_reached(const trial::CampaignResults& results) {
  return std::all_of(results.reached.begin(), results.reached.end(),
                     [](const auto& path) { return path.second > 0; });
}

bool is_too_seldom(const trial::CampaignResults& results, const std::string& path) {
  return !trial::is_rare_path(path) &&
         results.in_seeds.at(path) * 100 < results.runs * trial::common_percent_least;
}

void tell_reached(const trial::CampaignResults& results) {
  fmt::print("\nrare paths: how often they were taken, and in how many of {} seeds\n",
             results.runs);
  for (const auto& [name, count] : results.reached) {
    fmt::print("{:>12} {:>8}  {}{}{}\n", count, results.in_seeds.at(name), name,
               trial::is_rare_path(name) ? " (rare)" : "", count == 0 ? "   NEVER REACHED" : "");
  }
}

void tell_injections(const trial::CampaignResults& results) {
  std::string text;
  for (const auto& [kind, injections] : results.injections)
    text += fmt::format("{}{} {} of {}", text.empty() ? "" : ", ", kind, injections.injected,
                        injections.planned);
  fmt::print("faults that struck: {}\n", text.empty() ? "none" : text);
}

void tell_failure(const trial::SeedOutcome& failed, const std::string& replay) {
  // Of a file, it may hold any text.
  using checker::printable;
  fmt::print("seed {} FAILED ({}): {}\n  faults: {}\n", failed.seed, printable(failed.failure),
             printable(failed.reason), printable(failed.faults));
  if (!failed.features.empty()) fmt::print("  features: {}\n", printable(failed.features));
  fmt::print("  replay: {}\n", printable(replay));
  std::fflush(stdout);
}

void tell_features(const trial::CampaignResults& results) {
  std::string text;
  for (const auto& [name, count] : results.features) {
    text += fmt::format("{}{} {}", text.empty() ? "" : ", ", checker::printable(name), count.first);
    if (count.second > 0) text += fmt::format(" ({} failed)", count.second);
  }
  if (!text.empty()) fmt::print("runs with each feature: {}\n", text);
}

}  // namespace

int tell(const trial::CampaignResults& results, const ManyRuns& what) {
  fmt::print("{}: {} runs: {} passed, {} failed, {} vacuous\n", checker::printable(results.what),
             results.runs, results.runs - results.failed.size() - results.vacuous,
             results.failed.size(), results.vacuous);
  const bool whole = results.merged.size() == results.shards;
  if (!whole) {
    fmt::print("shards {} of {}\n", fmt::join(results.merged, " "), results.shards);
  }
  fmt::print(
      "{} operations acknowledged, {} unknown, {} not executed; {} leaders; digest {:016x}\n",
      results.acknowledged, results.unknown, results.refused, results.leaders, results.digest);
  tell_injections(results);
  tell_features(results);
  const double seconds = std::max(results.seconds, 1e-6);
  fmt::print(
      "speed: {} events, {:.0f} a second on one core; {:.0f} s of virtual time, {:.0f} x real "
      "time\n",
      results.events, static_cast<double>(results.events) / seconds,
      static_cast<double>(results.virtual_ns) / 1e9,
      static_cast<double>(results.virtual_ns) / 1e9 / seconds);
  if (what.reached || what.all_reached || what.common_reached) tell_reached(results);
  if (!results.failed.empty()) return exit_no;
  if (what.all_reached && !all_paths_reached(results)) {
    fmt::print("FAILED: a rare path was never reached\n");
    return exit_no;
  }
  for (const auto& [path, count] : results.reached) {
    if (!what.common_reached || !is_too_seldom(results, path)) continue;
    fmt::print("FAILED: fewer than {} % of the seeds took the path `{}`\n",
               trial::common_percent_least, path);
    return exit_no;
  }
  // In a single shard one run may be more than that share.
  if (whole && results.vacuous * 100 > results.runs * vacuous_percent_max) {
    fmt::print("FAILED: more than {} % of the runs did too little to prove anything\n",
               vacuous_percent_max);
    return exit_no;
  }
  return exit_done;
}

int run_many(const trial::CampaignOptions& options, const ManyRuns& what) {
  const auto start = std::chrono::steady_clock::now();
  const uint64_t all = (options.last_seed - options.first_seed) / options.shards + 1;
  double said = 0;
  trial::CampaignResults results = trial::empty_results(options);
  const auto ran = run_seeds_apart(options, what.jobs, [&](const trial::CampaignResults& of_seed) {
    trial::add_runs(results, of_seed);
    for (const trial::SeedOutcome& failed : of_seed.failed)
      tell_failure(failed, fmt::format("coterie sim --seed {}{}", failed.seed, options.flags));
    const double now =
        std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
    if (is_terminal(stderr) && now - said > 0.5) {
      said = now;
      fmt::print(stderr, "\r{} of {} seeds, {} failed", results.runs, all, results.failed.size());
    }
    return what.failures_max == 0 || results.failed.size() < what.failures_max;
  });
  if (said > 0) fmt::print(stderr, "\r{:60}\r", "");
  if (!ran) return complain("coterie sim", ran.error().message, exit_no);
  if (!what.results_path.empty() &&
      !write_file("coterie sim", what.results_path, trial::write_results(results)))
    return exit_cannot_create;
  return tell(results, what);
}

int merge_results(const std::vector<std::string>& paths, const ManyRuns& what) {
  const auto refuse_merge = [](std::string_view why, Fault fault = Fault::invalid) {
    return complain("coterie sim merge", why, fault == Fault::invalid ? exit_data : exit_no_input);
  };
  std::vector<trial::CampaignResults> parts;
  for (const std::string& path : paths) {
    const auto text = read_text_file(path, results_bytes_max);
    if (!text) return refuse_merge(text.error().message, text.error().fault);
    auto part = trial::read_results(*text);
    if (!part) return refuse_merge(path + ": " + checker::printable(part.error().message));
    parts.push_back(*std::move(part));
  }
  auto all = trial::merge(std::move(parts));
  if (!all) return refuse_merge(checker::printable(all.error().message));
  for (const trial::SeedOutcome& failed : all->failed)
    tell_failure(failed, fmt::format("coterie sim --seed {}{}", failed.seed, all->flags));
  return tell(*all, what);
}

}  // namespace coterie::cli
