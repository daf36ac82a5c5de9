// The recipes' functions in the simulator, and bugs planted in their Lua sources.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/client/functions/library.h"
#include "coterie/tools/trial/scenario.h"
#include "coterie/tools/trial/trial.h"

namespace coterie::trial {
namespace {

using ::testing::ContainsRegex;

Plan recipe_plan(uint64_t seed, bool dependent_jobs = false) {
  PlanOptions options;
  options.seed = seed;
  options.clients = 1;
  options.recipes = 16;
  options.dependent_jobs = dependent_jobs;
  options.duration = seconds(3);
  options.pause_mean = milliseconds(200);
  options.hostile = false;
  options.only = {FaultKind::kill};
  Plan plan = draw_plan(options);
  plan.frozen_ms = 0;
  return plan;
}

TEST(RecipeMutants, WithoutThemTheRunPassesAndIsRepeatable) {
  Scenario scenario;
  scenario.plan = recipe_plan(1);
  const TrialReport report = run_trial(scenario.plan);
  EXPECT_TRUE(report.passed()) << report.reason;
  EXPECT_GT(report.commands.at("fcall").succeeded, 300u);
  EXPECT_GT(report.commands.at("onerror").succeeded, 3u) << "jobs are acknowledged";
  EXPECT_EQ(run_trial(read_scenario(write_scenario(scenario))->plan).digest, report.digest);
}

TEST(RecipeMutants, WithoutThemDependentJobsPass) {
  Scenario scenario;
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    scenario.plan = recipe_plan(seed, true);
    const TrialReport report = run_trial(scenario.plan);
    EXPECT_TRUE(report.passed()) << report.reason;
  }
  EXPECT_TRUE(read_scenario(write_scenario(scenario))->plan.dependent_jobs);
}

struct PlantedInLua {
  const char *name, *recipe, *right, *wrong;
  const char* shows_as;  // a regular expression
  bool dependent_jobs = false;
};
void PrintTo(const PlantedInLua& bug, std::ostream* out) { *out << bug.name; }

const PlantedInLua planted_in_lua[] = {
    {"NewcomerOvertakes", "lock", "line.count == line.held and has_room", "has_room",
     "out of turn"},
    {"ReaderJoinsWriter", "lock", "(shared and line.readers > 0)", "shared", "out of turn"},
    {"PermitTooMany", "lock", "line.held < line.permits", "line.held <= line.permits",
     "out of turn"},
    {"PermitGivenTwice", "lock", "elseif line.spare > 0 then", "elseif false then", "not free"},
    {"LeaseLastsLonger", "lock", "'-inf', line.now, 'LIMIT'", "'-inf', line.now - 50, 'LIMIT'",
     "had ended|turn"},
    {"WaiterNotWoken", "lock", "      wake(line, request)\n", "", "not woken"},
    {"TokenFromLine", "election", "new_token(line.key .. ':token')", "line.arrivals + 1",
     "do not rise"},
    {"StaleWorkerAccepted", "queue", " and job.token == token and job.at > queue.now", "",
     "stale worker"},
    {"DuplicateOfDoneJob", "queue", " == 1 or has_result(queue, id)", " == 1", "a duplicate"},
    {"AbandonedJobForgotten", "queue", "run_timers(queue, 'running', end_lease)", "",
     "not handed out|overtaken"},
    {"DelayIgnored", "queue", "if (job.delay or 0) > 0 then", "if false then", "before it is due"},
    {"PriorityIgnored", "queue", "job.priority and 0 - job.priority or '0'", "'0'", "overtaken"},
    {"AttemptTooMany", "queue", "job.attempt >= (job.attempts", "job.attempt > (job.attempts",
     "attempt 3|after its end|the queue has"},
    {"LengthIgnored", "queue", "if limited and count", "if false and count", "the queue has"},
    {"FirstParentIsEnough", "queue", "job.order, '-1') == 0", "job.order, '-1') >= 0",
     "before its parents|are blocked", true},
    {"LinkOutlivesItsJob", "queue", " and job.order .. job.id == order_and_id", "",
     "before its parents|are blocked|not dead|dead letter|not handed out", true},
    {"OrphanIsRetried", "queue", "if needed < 0 then", "if false then", "parent was removed", true},
    {"DeadMemberCounts", "barrier", "owner and ends <= now and", "owner and false and",
     "'broken'|does not gather"},
    {"FinishCountsTwice", "barrier", "'finished:' .. member.owner, '1') == 1",
     "'finished:' .. member.owner, '1') >= 0", "'inside'"},
    {"RestartSwallowsRun", "schedule", "if not is_due then", "if true then", "next run|are due"},
    {"RunEnqueuedAgain", "schedule", "schedule.next = run or 0", "", "next run|are due"},
    {"DebtNotStored", "limiter", "  limiter.debt = debt\n", "  limiter.debt = limiter.period\n",
     "next turn"},
    {"SecondLoader", "cache", "if not loader or loader == owner then\n    redis.call('SET'",
     "if true then\n    redis.call('SET'", "is the loader"},
    {"InvalidatedLoaderStores", "cache", "key .. ':fresh', key .. ':loader')", "key .. ':fresh')",
     "not the loader|nor a loader"},
    {"DeadInstanceStays", "registry", "  expire(key, now)\n  local due", "  local due",
     "has left or died"},
    {"LeavingUnannounced", "registry", "  announce(key)\n  return {1}", "  return {1}",
     "no watcher"},
};

using PlantedRecipeBug = ::testing::TestWithParam<PlantedInLua>;

TEST_P(PlantedRecipeBug, IsFound) {
  const PlantedInLua& bug = GetParam();
  const std::string_view source = functions::library(bug.recipe).source, right = bug.right;
  ASSERT_NE(source.find(right), source.npos) << "the library has changed";
  TrialOptions options;
  options.edit_recipe = [&](std::string& loaded) {
    if (loaded == source) loaded.replace(source.find(right), right.size(), bug.wrong);
  };
  TrialReport report;
  for (uint64_t seed = 1; seed <= 40 && report.passed(); ++seed)
    report = run_trial(recipe_plan(seed, bug.dependent_jobs), options);
  EXPECT_THAT(report.reason, ContainsRegex(bug.shows_as));
}

INSTANTIATE_TEST_SUITE_P(InLua, PlantedRecipeBug, ::testing::ValuesIn(planted_in_lua),
                         ::testing::PrintToStringParamName());

}  // namespace
}  // namespace coterie::trial
