// See hunt.h. The child writes a line before each seed and one after it; what else it says is the
// message of an assertion.
#include "tests/mutants/hunt.h"

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <ranges>
#include <sstream>
#include <utility>

#include <fmt/format.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/base/assert.h"
#include "coterie/base/mutant.h"
#include "coterie/base/test_paths.h"
#include "coterie/base/text/written_text.h"
#include "coterie/tools/trial/plan/mutants.h"
#include "coterie/tools/trial/scenario.h"
#include "coterie/tools/trial/trial.h"
#include "tests/sim/chosen_seeds.h"

namespace coterie::trial {

namespace {

// Of real time; a run takes less than a second.
constexpr unsigned seconds_a_run_max = 120;
constexpr std::string_view begun = "begun ", failed = "failed ", promise = "promise ";

using Plans = std::function<std::optional<Plan>()>;  // the next; none: that was all

[[noreturn]] void run_plans(const std::string& mutant, const Plans& next, int out) {
  dup2(out, STDOUT_FILENO);
  dup2(out, STDERR_FILENO);
  if (!choose_mutant(mutant)) std::_Exit(2);
  while (const auto plan = next()) {
    fmt::print("{}{}\n", begun, plan->seed);
    std::fflush(nullptr);
    alarm(seconds_a_run_max);
    const TrialReport report = run_trial(*plan);
    if (report.passed()) continue;
    fmt::print("{}{} {} {}{}\n", failed, failure_word(report.failure), report.virtual_time.ns,
               report.promise ? promise : "", report.reason);
    std::fflush(nullptr);
    std::_Exit(1);
  }
  std::_Exit(0);
}

std::string read_all(int from) {
  std::string text;
  char bytes[4096];
  for (ssize_t size; (size = read(from, bytes, sizeof bytes)) > 0;)
    text.append(bytes, static_cast<size_t>(size));
  return text;
}

// What the child said of the seed it came to last.
Found found_in(const std::string& said, int status) {
  Found found;
  const size_t last = said.rfind(begun);
  COTERIE_ASSERT(last != std::string::npos);
  found.seed = std::strtoull(said.c_str() + last + begun.size(), nullptr, 10);
  const size_t line = said.find('\n', last) + 1;
  std::string_view rest = std::string_view(said).substr(line);
  if (rest.starts_with(failed)) {
    rest.remove_prefix(failed.size());
    found.failure = rest.substr(0, rest.find(' '));
    rest.remove_prefix(found.failure.size() + 1);
    found.virtual_seconds = std::strtod(rest.data(), nullptr) / 1e9;
    rest.remove_prefix(std::min(rest.find(' ') + 1, rest.size()));
    found.promise = rest.starts_with(promise);
    if (found.promise) rest.remove_prefix(promise.size());
  } else {
    found.failure = WIFSIGNALED(status) && WTERMSIG(status) == SIGALRM ? "endless" : "assertion";
  }
  found.reason = rest.substr(0, rest.find('\n'));
  return found;
}

std::optional<Found> first_failing(const std::string& mutant, const Plans& next) {
  std::fflush(nullptr);
  int ends[2];
  COTERIE_ASSERT(pipe(ends) == 0);
  const pid_t child = fork();
  COTERIE_ASSERT(child >= 0);
  if (child == 0) {
    close(ends[0]);
    run_plans(mutant, next, ends[1]);
  }
  close(ends[1]);
  const std::string said = read_all(ends[0]);
  close(ends[0]);
  int status = 0;
  waitpid(child, &status, 0);
  if (WIFEXITED(status) && WEXITSTATUS(status) == 0) return {};
  return found_in(said, status);
}

}  // namespace

std::vector<uint64_t> seeds_from(uint64_t first, size_t count) {
  return std::views::iota(first, first + count) | std::ranges::to<std::vector>();
}

std::optional<Found> try_plan(const std::string& mutant, const Plan& plan) {
  return first_failing(mutant, [&, given = false]() mutable {
    return std::exchange(given, true) ? std::nullopt : std::optional(plan);
  });
}

std::optional<Found> hunt(const std::string& mutant, const std::vector<uint64_t>& seeds,
                          PlanOptions options) {
  if (mutant.starts_with("shard-") && options.shards == 0) options = sharded_plan_options(3);
  if (mutant.starts_with("quota-")) options.quotas = true;
  if (mutant.starts_with("json-")) options.documents = true;
  if (mutant.starts_with("member-")) options.members = true;
  if (mutant.starts_with("feed-") || mutant.starts_with("view-")) options.feeds = 3;
  if (mutant.starts_with("acl-")) options.restricted = 8;
  const auto plan_of = [&](uint64_t seed) {
    options.seed = seed;
    return draw_plan(options);
  };
  for (size_t begin = 0; begin < seeds.size();) {
    auto found = first_failing(mutant, [&, at = begin]() mutable {
      return at < seeds.size() ? std::optional(plan_of(seeds[at++])) : std::nullopt;
    });
    if (!found) return {};
    found->nodes = options.nodes;
    if (!try_plan("", plan_of(found->seed))) return found;
    while (seeds[begin++] != found->seed) continue;
  }
  return {};
}

std::string how_found(const std::string& mutant, uint64_t seeds, const PlanOptions& options) {
  const auto found = hunt(mutant, seeds_from(1, seeds), options);
  return found ? found->failure + ": " + found->reason : "";
}

std::string how_found_in(const std::string& mutant, const std::string& scenario) {
  Plan plan = read_scenario(scenario)->plan;
  for (plan.seed = 1; plan.seed <= 40; ++plan.seed) {
    const auto found = try_plan(mutant, plan);
    if (found && !try_plan("", plan)) return found->failure + ": " + found->reason;
  }
  return "";
}

std::vector<Runs> test_run() {
  PlanOptions five_nodes = chosen_plan();
  five_nodes.nodes = 5;
  return {{read_chosen_seeds(source_path("tests/sim/seeds.txt")).seeds, chosen_plan()},
          {seeds_from(1, 100), five_nodes},
          {seeds_from(2'001, 40), chosen_plan()}};
}

std::optional<Found> hunt_in_test_run(const std::string& mutant) {
  for (const Runs& runs : test_run()) {
    if (auto found = hunt(mutant, runs.seeds, runs.options)) return found;
  }
  return {};
}

// The table's rows: | name | module | mistake | seed | shows as | virtual s |
// The seed may be followed by "(5 nodes)".
std::map<std::string, Found> documented_seeds() {
  std::ifstream file(source_path(table_path));
  std::map<std::string, Found> seeds;
  for (std::string line; std::getline(file, line);) {
    std::istringstream row(line);
    std::vector<std::string> cells;
    for (std::string cell; std::getline(row, cell, '|');) cells.emplace_back(without_blanks(cell));
    if (cells.size() != 7 || described_mutant(cells[1]) == nullptr) continue;
    seeds[cells[1]].seed = std::strtoull(cells[4].c_str(), nullptr, 10);
    seeds[cells[1]].nodes = cells[4].ends_with("(5 nodes)") ? 5 : 3;
  }
  return seeds;
}

std::optional<Found> hunt_anywhere(const std::string& mutant) {
  const Found known = documented_seeds()[mutant];
  for (const Runs& runs : test_run()) {
    if (runs.options.nodes != known.nodes || std::ranges::count(runs.seeds, known.seed) == 0)
      continue;
    if (auto found = hunt(mutant, {known.seed}, runs.options)) return found;
  }
  if (auto found = hunt_in_test_run(mutant)) return found;
  return hunt(mutant, seeds_from(3'001, 2'000), chosen_plan());
}

}  // namespace coterie::trial
