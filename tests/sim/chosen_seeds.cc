// Runs the seeds of tests/sim/seeds.txt, or chooses them anew: of many seeds the few that come to
// as many situations (tools/trial/situations.h) as all of them, each situation twice where it can be had,
// since a change in the code moves what a seed comes to.
//
//   chosen_seeds                    runs them; fails for a failing run, and for a list that has
//   grown stale chosen_seeds --choose 1..3000 [--take 400]   prints a new list
#include "tests/sim/chosen_seeds.h"

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <map>
#include <sstream>

#include <fmt/format.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/base/assert.h"
#include "coterie/base/test_paths.h"
#include "coterie/tools/trial/trial.h"

namespace coterie::trial {
namespace {

constexpr std::string_view list_path = "tests/sim/seeds.txt";
constexpr size_t processes = 2;
constexpr size_t times_wanted = 2;   // each situation
constexpr double stale_below = 0.8;  // of the situations that the list came to when it was made

struct SeedRun {
  uint64_t seed = 0;
  std::string failure;  // "none", failure_word(), or "ended": the process, amid the run
  std::string reason;
  std::vector<Situations::Situation> situations;
};

void run_one(uint64_t seed, FILE* out) {
  fmt::print(out, "{} ", seed);
  std::fflush(out);
  PlanOptions options = chosen_plan();
  options.seed = seed;
  Situations situations;
  TrialOptions trial;
  trial.situations = &situations;
  const TrialReport report = run_trial(draw_plan(options), trial);
  fmt::print(out, "{}", failure_word(report.failure));
  for (const Situations::Situation one : situations.seen()) fmt::print(out, " {}", one);
  fmt::print(out, "\n{}\n", report.reason);
  std::fflush(out);
}

std::vector<SeedRun> read_runs(FILE* in) {
  std::vector<SeedRun> runs;
  std::string text;
  char bytes[65'536];
  for (size_t size; (size = std::fread(bytes, 1, sizeof bytes, in)) > 0;) text.append(bytes, size);
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    SeedRun& run = runs.emplace_back();
    words >> run.seed >> run.failure;
    if (run.failure.empty()) run.failure = "ended";
    for (Situations::Situation one = 0; words >> one;) run.situations.push_back(one);
    std::getline(lines, run.reason);
  }
  return runs;
}

// Rare paths are counted for a whole process, so each run has one to itself while it lasts.
std::vector<SeedRun> run_all(const std::vector<uint64_t>& seeds) {
  std::vector<FILE*> results;
  for (size_t process = 0; process < processes; ++process) {
    results.push_back(std::tmpfile());
    COTERIE_ASSERT(results.back() != nullptr);
    if (fork() != 0) continue;
    for (size_t i = process; i < seeds.size(); i += processes) run_one(seeds[i], results.back());
    std::_Exit(0);
  }
  while (wait(nullptr) > 0) continue;
  std::vector<SeedRun> runs;
  for (FILE* result : results) {
    std::rewind(result);
    for (SeedRun& run : read_runs(result)) runs.push_back(std::move(run));
    std::fclose(result);
  }
  return runs;
}

size_t situations_of(const std::vector<SeedRun>& runs) {
  std::set<Situations::Situation> all;
  for (const SeedRun& run : runs) all.insert(run.situations.begin(), run.situations.end());
  return all.size();
}

// Always the one that adds most to those before it.
std::vector<SeedRun> choose(std::vector<SeedRun> runs, size_t most) {
  std::map<Situations::Situation, size_t> times;
  std::vector<SeedRun> chosen;
  const auto adds = [&](const SeedRun& run) {
    size_t sum = 0;
    for (const auto one : run.situations) {
      const auto known = times.find(one);
      const size_t had = known == times.end() ? 0 : known->second;
      // One that is new counts for more than any number of second times.
      sum += had == 0 ? 1'000 : had < times_wanted ? 1 : 0;
    }
    return sum;
  };
  while (chosen.size() < most && !runs.empty()) {
    std::vector<size_t> gains;
    gains.reserve(runs.size());
    for (const SeedRun& run : runs) gains.push_back(adds(run));
    const auto best = std::max_element(gains.begin(), gains.end());
    if (*best == 0) break;
    const auto at = runs.begin() + (best - gains.begin());
    for (const auto one : at->situations) ++times[one];
    chosen.push_back(std::move(*at));
    runs.erase(at);
  }
  return chosen;
}

int print_list(uint64_t first, uint64_t last, size_t most) {
  std::vector<uint64_t> seeds;
  for (uint64_t seed = first; seed <= last; ++seed) seeds.push_back(seed);
  const std::vector<SeedRun> runs = run_all(seeds);
  const size_t all = situations_of(runs);
  const std::vector<SeedRun> chosen = choose(runs, most);
  const size_t covered = situations_of(chosen);
  fmt::print(
      "# The seeds that the test run puts on trial: docs/internals/testing.md. Made by\n"
      "#   build/release/chosen_seeds --choose {}..{} --take {} >tests/sim/seeds.txt\n"
      "# They come to {} of the {} situations that all of those came to.\n"
      "# situations {}\n",
      first, last, most, covered, all, covered);
  for (const SeedRun& run : chosen) fmt::print("{}\n", run.seed);
  return 0;
}

int run_list() {
  const ChosenSeeds chosen = read_chosen_seeds(source_path(list_path));
  const std::vector<SeedRun> runs = run_all(chosen.seeds);
  size_t failed = 0;
  for (const SeedRun& run : runs) {
    if (run.failure == "none") continue;
    ++failed;
    fmt::print("seed {}: {}: {}\n  coterie sim --seed {} --duration 5\n", run.seed, run.failure,
               run.reason, run.seed);
  }
  const size_t situations = situations_of(runs);
  fmt::print("{} seeds, {} failed; {} situations, {} when they were chosen\n", runs.size(), failed,
             situations, chosen.situations);
  const bool stale =
      static_cast<double>(situations) < stale_below * static_cast<double>(chosen.situations);
  if (stale) fmt::print("the list is stale: make it anew, {} says how\n", list_path);
  return failed > 0 || stale || runs.size() != chosen.seeds.size() || runs.empty() ? 1 : 0;
}

}  // namespace
}  // namespace coterie::trial

int main(int count, char** words) {
  using namespace coterie::trial;
  if (count == 1) return run_list();
  unsigned long long first = 0, last = 0, most = 400;
  const bool understood = (count == 3 || (count == 5 && std::strcmp(words[3], "--take") == 0 &&
                                          std::sscanf(words[4], "%llu", &most) == 1)) &&
                          std::strcmp(words[1], "--choose") == 0 &&
                          std::sscanf(words[2], "%llu..%llu", &first, &last) == 2 && first <= last;
  if (understood) return print_list(first, last, most);
  fmt::print(stderr, "usage: chosen_seeds [--choose FIRST..LAST [--take N]]\n");
  return 64;
}
