// Whole clusters on trial: a fault-free run, every kind of fault alone, all at once, and the same
// plan twice.
#include "coterie/tools/trial/trial.h"

#include <gtest/gtest.h>

#include "coterie/base/coverage_count.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {
namespace {

PlanOptions options_of(uint64_t seed) {
  PlanOptions options;
  options.seed = seed;
  options.clients = 16;
  options.duration = seconds(4);
  return options;
}

TrialReport run(const PlanOptions& options) { return run_trial(draw_plan(options)); }

TEST(Trial, GetsMoreTimeOnlyAfterARarePath) {
  std::set<bool> outcomes;
  for (uint64_t seed = 1; seed <= 40 && outcomes.size() < 2; ++seed) {
    PlanOptions options = options_of(seed);
    options.focus = "log";
    Plan plan = draw_plan(options);
    plan.encryption = false;  // that needs a library which these tests lack
    const uint64_t before = reached("trial: more time after a rare path");
    const TrialReport report = run_trial(plan);
    const bool got_more = reached("trial: more time after a rare path") > before;
    plan.knobs.more_ms = 0;
    EXPECT_EQ(run_trial(plan).digest != report.digest, got_more) << seed;
    outcomes.insert(got_more);
  }
  EXPECT_EQ(outcomes.size(), 2u);
}

TEST(Trial, WithoutFaultsNothingIsRefusedOrUnknown) {
  PlanOptions options = options_of(1);
  options.faults = options.hostile = false;
  Plan plan = draw_plan(options);
  for (auto& [number, client] : plan.clients) client.hurry_permille = 0;
  plan.early = plan.freeze = false;
  const TrialReport report = run_trial(plan);
  EXPECT_TRUE(report.passed()) << report.reason;
  EXPECT_FALSE(report.vacuous);
  EXPECT_EQ(report.unknown, 0u);
  EXPECT_GT(report.acknowledged, 500u);
  EXPECT_EQ(report.leaders, 1u);
}

TEST(Trial, TheSamePlanIsTheSameRun) {
  const TrialReport once = run(options_of(7));
  const TrialReport again = run(options_of(7));
  EXPECT_EQ(once.digest, again.digest);
  EXPECT_EQ(once.events, again.events);
  EXPECT_EQ(once.history, again.history);
  EXPECT_NE(once.digest, run(options_of(8)).digest);
}

TEST(Trial, StreamsSortedSetsAndScriptsAreUsedUnderFaults) {
  std::set<std::string> missing = {"xadd events", "xread events",    "xreadgroup events",
                                   "xack events", "xpending events", "zpopmin jobs",
                                   "incr lua0",   "get script0"};
  for (uint64_t seed = 1; seed <= 200 && !missing.empty(); ++seed) {
    const Plan plan = draw_plan(options_of(seed));
    if (plan.clients.at(4).kind != workload::Kind::streams) continue;
    const TrialReport report = run_trial(plan);
    EXPECT_TRUE(report.passed()) << "seed " << seed << ": " << report.reason;
    if (report.injected == 0) continue;
    for (const checker::Operation& operation : report.history) {
      if (!operation.result.text.empty() || !operation.result.list.empty())
        missing.erase(operation.calls[0].name + " " + operation.calls[0].key);
    }
  }
  EXPECT_EQ(missing, std::set<std::string>());
}

// Nobody asks anything: the run passes and proves nothing.
TEST(Trial, ARunInWhichTooLittleHappensIsVacuous) {
  PlanOptions options = options_of(1);
  options.faults = false;
  options.pause_mean = seconds(3'600);
  const TrialReport report = run(options);
  EXPECT_TRUE(report.passed()) << report.reason;
  EXPECT_TRUE(report.vacuous);
}

// A paused process hears of it when it goes on, long after the fault is over; then it stops.
TEST(Trial, ANodeMayStopLateOfAFailedSync) {
  const std::string_view path = "trial: a failed sync is told late";
  const uint64_t before = reached(path);
  PlanOptions options = options_of(1);
  options.faults = options.hostile = false;
  Plan plan = draw_plan(options);
  plan.early = false;
  const auto add = [&](int64_t at_ms, FaultKind kind, NodeId node, int64_t length_ms) {
    plan.faults.push_back(
        {.at = milliseconds(at_ms), .kind = kind, .node = node, .length = milliseconds(length_ms)});
  };
  for (uint64_t node = 1; node <= 3; ++node) {
    const int64_t at_ms = static_cast<int64_t>(node) * 1'000;
    add(at_ms, FaultKind::stall, NodeId(node), 100);
    add(at_ms + 20, FaultKind::fail_sync, NodeId(node), 200);
    add(at_ms + 40, FaultKind::pause, NodeId(node), 500);
  }
  const TrialReport report = run_trial(plan);
  EXPECT_TRUE(report.passed()) << report.reason;
  EXPECT_GT(reached(path), before);
}

class EachFault : public testing::TestWithParam<int> {};

TEST_P(EachFault, StrikesAndIsSurvived) {
  const auto kind = static_cast<FaultKind>(GetParam());
  uint64_t injected = 0;
  for (uint64_t seed = 1; seed <= 2 || (injected == 0 && seed <= 20); ++seed) {
    PlanOptions options = options_of(seed);
    options.only = {kind};
    const TrialReport report = run(options);
    EXPECT_TRUE(report.passed()) << "seed " << seed << ": " << report.reason;
    injected += report.injected;
  }
  EXPECT_GT(injected, 0u);
}

std::string name_of(const testing::TestParamInfo<int>& info) {
  std::string name(fault_kind_name(static_cast<FaultKind>(info.param)));
  for (char& letter : name) {
    if (letter == '-') letter = '_';
  }
  return name;
}

INSTANTIATE_TEST_SUITE_P(All, EachFault, testing::Range(0, static_cast<int>(fault_kinds)), name_of);

}  // namespace
}  // namespace coterie::trial
