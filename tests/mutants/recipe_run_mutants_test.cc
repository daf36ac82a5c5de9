// Bugs planted in the Lua of the circuit breaker and of the writes that merge. The runs in
// tests/recipes/simulated/recipe_runs.h must find each, and for the right reason.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/recipes/simulated/recipe_runs.h"

namespace coterie::trial {
namespace {

struct BugInLua {
  const char* name;
  RecipeRun (*run)(uint64_t, const EditLua&);
  std::string_view right, wrong;
  const char* shows_as;  // a regular expression
};
void PrintTo(const BugInLua& bug, std::ostream* out) { *out << bug.name; }

constexpr std::string_view repeat_check =
    "if covers(redis.call('HGET', key, 'writers') or '', mine) then return end";

const BugInLua bugs_in_lua[] = {
    {"SecondProbe", run_breaker, "if wait_ms(breaker) > 0 then",
     "if wait_ms(breaker) > 0 and breaker.state == 'open' then",
     "'admitted half-open 0' instead of 'refused half-open"},
    {"LateResultCounts", run_breaker, "tonumber(period) ~= breaker.period or ", "",
     "'counted' instead of 'ignored'"},
    {"ReplacedProbeCounts", run_breaker, "= state, math.max(breaker.period + 1, breaker.now)",
     "= state, state == 'half-open' and breaker.period or math.max(breaker.period + 1, "
     "breaker.now)",
     "'counted' instead of 'ignored'"},
    {"SuccessKeepsFailures", run_breaker, "elseif breaker.failures > 0 then", "elseif false then",
     "instead of '(admitted closed|closed|counted)"},
    {"CancelledProbeBlocks", run_breaker, "begin_period(breaker, 'open')", "",
     "half-open [0-9 ]+' instead of '(admitted half-open|open)"},
    {"LastWriteWins", run_versioned_value, " and covers(seen, field)", "", "is lost"},
    {"SeenVersionStays", run_versioned_value, "covers(seen, field)", "false", "was replaced"},
    {"RepeatedWriteReturns", run_versioned_value, repeat_check, "", "was replaced"},
    {"RemovalWins", run_add_wins_set, "{}, seen, 16)", "{}, seen, 0)", "is lost"},
    {"AddDropsConcurrentAdds", run_add_wins_set, "{mine}, mine, 16)", "{mine}, mine, 1)",
     "is lost"},
    {"RemovalIgnoresNumbers", run_add_wins_set, "not covers(dropped, dot)",
     "not dropped:find(dot:match('%x+'))", "is lost"},
    {"RepeatedAddReturns", run_add_wins_set, repeat_check, "", "was replaced"},
};

using BugInRecipeRun = ::testing::TestWithParam<BugInLua>;

TEST_P(BugInRecipeRun, IsFound) {
  const BugInLua& bug = GetParam();
  bool planted = false;
  const EditLua plant = [&](std::string& source) {
    const size_t at = source.find(bug.right);
    if (at == source.npos) return;
    source.replace(at, bug.right.size(), bug.wrong);
    planted = true;
  };
  std::string failure;
  for (uint64_t seed = 1; seed <= 8 && failure.empty(); ++seed) {
    failure = bug.run(seed, plant).failure;
    ASSERT_TRUE(planted) << "the Lua source has changed";
  }
  EXPECT_THAT(failure, ::testing::ContainsRegex(bug.shows_as));
}

INSTANTIATE_TEST_SUITE_P(InLua, BugInRecipeRun, ::testing::ValuesIn(bugs_in_lua),
                         ::testing::PrintToStringParamName());

}  // namespace
}  // namespace coterie::trial
