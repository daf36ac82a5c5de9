// Searches for a seed that detects a planted bug: a trial of a whole cluster for each, until one
// fails that would pass without the bug. Each row of seeds runs in a child process: an assertion
// that ends it, or a run that does not come to an end, counts as a failure like any other.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

struct Found {
  uint64_t seed = 0;
  uint32_t nodes = 0;
  std::string failure;  // failure_word(), or "assertion", "endless"
  bool promise =
      false;  // of Failure::invariant: a promise was broken (tools/trial/cluster/promises.h)
  std::string reason;  // one line
  double virtual_seconds = 0;
};

std::vector<uint64_t> seeds_from(uint64_t first, size_t count);

// What becomes of one run with this bug; empty name: without any. None: it passes.
std::optional<Found> try_plan(const std::string& mutant, const Plan& plan);
// The first of the seeds, in their order, that fails with the bug and passes without it. A bug
// whose name begins with "acl-" is sought in runs with 8 restricted clients, and one that
// begins with "member-" in runs whose members change.
std::optional<Found> hunt(const std::string& mutant, const std::vector<uint64_t>& seeds,
                          PlanOptions options);

// How the first of the seeds from 1 on fails that passes without the bug, as "failure: reason". Empty: none does.
std::string how_found(const std::string& mutant, uint64_t seeds, const PlanOptions& options);
// The same for 40 seeds of a scenario, given as its text.
std::string how_found_in(const std::string& mutant, const std::string& scenario);

// The runs of the test run (tests/sim/CMakeLists.txt): the chosen seeds, those of clusters of five
// nodes, and the quick ones.
struct Runs {
  std::vector<uint64_t> seeds;
  PlanOptions options;
};
std::vector<Runs> test_run();
std::optional<Found> hunt_in_test_run(const std::string& mutant);

// What the table of planted bugs says of each: the seed that found it, and the number of nodes.
inline constexpr std::string_view table_path = "docs/internals/testing/planted-bugs.md";
std::map<std::string, Found> documented_seeds();
// The documented seed, then the runs of the test run, and then 2,000 other seeds.
std::optional<Found> hunt_anywhere(const std::string& mutant);

}  // namespace coterie::trial
