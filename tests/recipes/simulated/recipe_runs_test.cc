// The runs of recipe_runs.h with the Lua as it is shipped. tests/mutants repeats them with bugs.
#include "tests/recipes/simulated/recipe_runs.h"

#include <vector>

#include <gtest/gtest.h>

namespace coterie::trial {
namespace {

// Each of `events` must occur, or the runs would prove too little.
void expect_runs_pass(RecipeRun (*run)(uint64_t, const EditLua&), uint64_t seeds,
                      std::vector<std::string> events) {
  const EditLua unchanged = [](std::string&) {};
  std::map<std::string, uint64_t> counts;
  RecipeRun last;
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    last = run(seed, unchanged);
    EXPECT_EQ(last.failure, "") << "seed " << seed;
    for (const auto& [event, count] : last.events) counts[event] += count;
  }
  events.insert(events.end(), {"crash", "partition", "unanswered request"});
  for (const std::string& event : events) EXPECT_GT(counts[event], 0u) << event;
  EXPECT_EQ(run(seeds, unchanged).digest, last.digest);
}

TEST(RecipeRuns, TheBreakerFollowsItsModel) {
  expect_runs_pass(
      run_breaker, 3,
      {"refusal while open", "refusal while half-open", "probe replaced", "probe ends with succeed",
       "probe ends with fail", "probe ends with cancel", "late result while closed",
       "late result while open", "late result while half-open"});
}

const std::vector<std::string> merging_events{"concurrent writes kept", "backlog of three writes",
                                              "write stored twice", "read goes back"};

TEST(RecipeRuns, AValueKeepsExactlyTheVersionsThatNoWriteHasSeen) {
  expect_runs_pass(run_versioned_value, 8, merging_events);
}

TEST(RecipeRuns, ASetKeepsExactlyTheAddsThatNoRemovalHasSeen) {
  expect_runs_pass(run_add_wins_set, 8, merging_events);
}

}  // namespace
}  // namespace coterie::trial
