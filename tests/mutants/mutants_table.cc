// Tries planted bugs, two at a time.
//
//   mutants_table [NAME...]            with the runs of the test run and no others; prints the table
//                                      of docs/internals/testing/planted-bugs.md. Without names: all bugs
//   mutants_table --all NAME...        lists every run of the test run that finds the bug
//   mutants_table --seeds N [NAME...]  with seeds 1 to N
//   mutants_table --write              rewrites that table, adds to tests/sim/seeds.txt the seeds
//                                      that it had to search for, and makes anew the scenarios in
//                                      tests/golden/sim that do not show their bug any more
#include <algorithm>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/mutant.h"
#include "coterie/base/test_paths.h"
#include "coterie/tools/trial/plan/mutants.h"
#include "coterie/tools/trial/scenario.h"
#include "coterie/tools/trial/shrink.h"
#include "tests/mutants/hunt.h"
#include "tests/sim/chosen_seeds.h"

namespace coterie::trial {
namespace {

using Names = std::vector<std::string>;
using Findings = std::vector<std::optional<Found>>;

constexpr std::string_view table_head =
    "| name | module | the mistake | seed | shows as | virtual s |\n"
    "|---|---|---|---:|---|---:|\n";

void tell(const std::string& name, const Found& found) {
  fmt::print(stderr, "{}: seed {}, {} nodes: {}: {}\n", name, found.seed, found.nodes,
             found.failure, found.reason);
}

Findings hunt_each(const Names& names,
                   const std::function<std::optional<Found>(const std::string&)>& hunt_one) {
  Findings findings(names.size());
  std::atomic<size_t> next = 0;
  const auto work = [&] {
    for (size_t i; (i = next++) < names.size();) {
      findings[i] = hunt_one(names[i]);
      if (const auto& found = findings[i]) tell(names[i], *found);
    }
  };
  std::thread other(work);
  work();
  other.join();
  return findings;
}

std::string table(const Names& names, const Findings& findings) {
  std::string text(table_head);
  for (size_t i = 0; i < names.size(); ++i) {
    const MutantDescription* described = described_mutant(names[i]);
    const MutantDescription mutant = described == nullptr ? MutantDescription() : *described;
    text += fmt::format("| {} | {} | {} | ", names[i], mutant.module, mutant.mistake);
    const std::optional<Found>& found = findings[i];
    if (!found) {
      text += "not found | | |\n";
      continue;
    }
    text += fmt::format(
        "{}{} | {} | {} |\n", found->seed, found->nodes == 5 ? " (5 nodes)" : "",
        found->promise ? "promise" : found->failure,
        found->virtual_seconds > 0 ? fmt::format("{:.1f}", found->virtual_seconds) : "-");
  }
  return text;
}

std::optional<Found> list_all_runs(const std::string& name) {
  std::optional<Found> last;
  for (const Runs& runs : test_run()) {
    for (const uint64_t seed : runs.seeds) {
      const auto found = hunt(name, {seed}, runs.options);
      if (found && last) tell(name, *last);
      if (found) last = found;
    }
  }
  return last;
}

std::string read_file(const std::filesystem::path& path) {
  std::ostringstream text;
  text << std::ifstream(path, std::ios::binary).rdbuf();
  return text.str();
}

void add_seeds(const Findings& findings) {
  std::vector<Runs> runs = test_run();
  std::ofstream list(source_path("tests/sim/seeds.txt"), std::ios::app);
  for (const std::optional<Found>& found : findings) {
    if (!found || std::ranges::any_of(runs, [&](const Runs& some) {
          return some.options.nodes == found->nodes &&
                 std::ranges::count(some.seeds, found->seed) > 0;
        }))
      continue;
    runs[0].seeds.push_back(found->seed);
    list << found->seed << "\n";
  }
}

// False: no seed shows its bug.
bool renew_scenario(const std::filesystem::path& path) {
  const Result<Scenario> old = read_scenario(read_file(path));
  if (!old || old->mutant.empty()) return old.has_value();
  const std::optional<Found> shown = try_plan(old->mutant, old->plan);
  if (shown && shown->failure == failure_word(old->expected)) return true;
  const std::optional<Found> found = hunt_anywhere(old->mutant);
  if (!found) return false;
  PlanOptions options = chosen_plan();
  options.seed = found->seed;
  options.nodes = found->nodes;
  choose_mutant(old->mutant);
  const Shrunk shrunk = shrink(draw_plan(options));
  const Remarks remarks = remarks_of(shrunk.plan, ShrinkOptions().record(shrunk.plan));
  choose_mutant("");
  const Scenario renewed{fmt::format("The bug: {}.", described_mutant(old->mutant)->mistake),
                         old->mutant, shrunk.report.failure, shrunk.plan};
  std::ofstream(path, std::ios::binary) << write_scenario(renewed, remarks);
  fmt::print(stderr, "{} was made anew\n", path.string());
  return true;
}

bool write_all(const Names& names, const Findings& findings) {
  const std::string page = read_file(source_path(table_path));
  std::ofstream(source_path(table_path), std::ios::binary)
      << page.substr(0, page.find(table_head)) << table(names, findings);
  add_seeds(findings);
  bool renewed = true;
  for (const auto& file : std::filesystem::directory_iterator(source_path("tests/golden/sim")))
    renewed = renew_scenario(file.path()) && renewed;
  return renewed;
}

int run(Names names) {
  const std::string mode = !names.empty() && names[0].starts_with("--") ? names[0] : "";
  if (!mode.empty()) names.erase(names.begin());
  std::vector<uint64_t> seeds;
  if (mode == "--seeds" && !names.empty()) {
    seeds = seeds_from(1, std::strtoull(names[0].c_str(), nullptr, 10));
    names.erase(names.begin());
  }
  const auto is_planted = [](const std::string& name) {
    return std::ranges::count(all_mutants(), name) > 0;
  };
  if (!std::ranges::all_of(names, is_planted) ||
      !(mode.empty() || mode == "--all" || !seeds.empty() ||
        (mode == "--write" && names.empty()))) {
    fmt::print(stderr, "usage: mutants_table [--all | --seeds N] [PLANTED-BUG...] | --write\n");
    return 64;
  }
  if (names.empty()) {
    for (const MutantDescription& mutant : described_mutants()) names.emplace_back(mutant.name);
  }
  const Findings findings = hunt_each(names, [&](const std::string& name) {
    if (mode == "--write") return hunt_anywhere(name);
    if (mode == "--all") return list_all_runs(name);
    return seeds.empty() ? hunt_in_test_run(name) : hunt(name, seeds, chosen_plan());
  });
  if (mode == "--write" && !write_all(names, findings)) return 1;
  if (mode != "--write") fmt::print("{}", table(names, findings));
  const auto count =
      std::ranges::count_if(findings, [](const auto& one) { return one.has_value(); });
  fmt::print(stderr, "found {} of {}\n", count, names.size());
  return std::cmp_equal(count, names.size()) ? 0 : 1;
}

}  // namespace
}  // namespace coterie::trial

int main(int argc, char** argv) { return coterie::trial::run({argv + 1, argv + argc}); }
