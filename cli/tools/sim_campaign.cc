// Many seeds, and the results of shards put together. See sim_run.h.
#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <ctime>

#include <fmt/format.h>
#include <unistd.h>

#include "cli/common/exit_codes.h"
#include "cli/common/files.h"
#include "cli/common/terminal.h"
#include "cli/tools/sim_run.h"
#include "coterie/tools/checker/timeline.h"

namespace coterie::cli {

namespace {

// Above that share of vacuous runs the campaign itself proves too little.
constexpr uint64_t vacuous_percent_max = 10;
// A million seeds that failed.
constexpr size_t results_bytes_max = 1u << 30;

double core_seconds() {
  timespec now{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) * 1e-9;
}

bool all_paths_reached(const trial::CampaignResults& results) {
  return std::all_of(results.reached.begin(), results.reached.end(),
                     [](const auto& path) { return path.second > 0; });
}

void tell_reached(const trial::CampaignResults& results) {
  fmt::print("\nrare paths: how often they were taken, and in how many of {} seeds\n",
             results.runs);
  for (const auto& [name, count] : results.reached) {
    fmt::print("{:>12} {:>8}  {}{}\n", count, results.in_seeds.at(name), name,
               count == 0 ? "   NEVER REACHED" : "");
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

// A failed assertion or a crash in a simulated node ends the whole campaign. This then says which
// seed it was.
class AbortNotice {
 public:
  explicit AbortNotice(const trial::CampaignOptions& options) : options_(options) {
    next_is(options.first_seed + options.shard - 1);
    struct sigaction action = {};
    action.sa_handler = print;
    for (size_t i = 0; i < std::size(signals); ++i) ::sigaction(signals[i], &action, &before[i]);
  }
  AbortNotice(const AbortNotice&) = delete;
  AbortNotice& operator=(const AbortNotice&) = delete;
  ~AbortNotice() { restore(); }

  void next_is(uint64_t seed) const {
    const auto line = [&](std::string_view cause) {
      return fmt::format("seed {0} FAILED ({2})\n  replay: coterie sim --seed {0}{1}\n", seed,
                         options_.flags, cause);
    };
    assertion_text = line("assertion");
    crash_text = line("crash");
  }

 private:
  static void restore() {
    for (size_t i = 0; i < std::size(signals); ++i) ::sigaction(signals[i], &before[i], nullptr);
  }
  static void print(int signal) {
    const std::string& text = signal == SIGABRT ? assertion_text : crash_text;
    [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, text.data(), text.size());
    restore();
    std::raise(signal);
  }

  static constexpr int signals[] = {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL};
  static inline struct sigaction before[std::size(signals)];
  static inline std::string assertion_text, crash_text;
  const trial::CampaignOptions& options_;
};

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
  if (what.reached || what.all_reached) tell_reached(results);
  if (!results.failed.empty()) return exit_no;
  if (what.all_reached && !all_paths_reached(results)) {
    fmt::print("FAILED: a rare path was never reached\n");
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
  uint64_t runs = 0, failed = 0;
  double said = 0;
  const double before = core_seconds();
  const AbortNotice notice(options);
  trial::CampaignResults results =
      trial::run_campaign(options, [&](uint64_t seed, const trial::TrialReport& report) {
        ++runs;
        notice.next_is(seed + options.shards);
        if (!report.passed()) {
          ++failed;
          tell_failure({seed, std::string(failure_word(report.failure)), report.reason,
                        report.faults, trial::drawn_features(options, seed)},
                       fmt::format("coterie sim --seed {}{}", seed, options.flags));
        }
        const double now =
            std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
        if (is_terminal(stderr) && now - said > 0.5) {
          said = now;
          fmt::print(stderr, "\r{} of {} seeds, {} failed", runs, all, failed);
        }
        return what.failures_max == 0 || failed < what.failures_max;
      });
  results.seconds = core_seconds() - before;
  if (said > 0) fmt::print(stderr, "\r{:60}\r", "");
  if (!what.results_path.empty() &&
      !write_file("coterie sim", what.results_path, trial::write_results(results)))
    return exit_cannot_create;
  return tell(results, what);
}

int merge_results(const std::vector<std::string>& paths, const ManyRuns& what) {
  std::vector<trial::CampaignResults> parts;
  for (const std::string& path : paths) {
    const auto text = read_text_file("coterie sim merge", path, results_bytes_max);
    if (!text) {
      fmt::print(stderr, "coterie sim merge: {}\n", text.error().message);
      return text.error().fault == Fault::invalid ? exit_data : exit_no_input;
    }
    auto part = trial::read_results(*text);
    if (!part) {
      fmt::print(stderr, "coterie sim merge: {}: {}\n", path,
                 checker::printable(part.error().message));
      return exit_data;
    }
    parts.push_back(*std::move(part));
  }
  auto all = trial::merge(std::move(parts));
  if (!all) {
    fmt::print(stderr, "coterie sim merge: {}\n", checker::printable(all.error().message));
    return exit_data;
  }
  for (const trial::SeedOutcome& failed : all->failed)
    tell_failure(failed, fmt::format("coterie sim --seed {}{}", failed.seed, all->flags));
  return tell(*all, what);
}

}  // namespace coterie::cli
