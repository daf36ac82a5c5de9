// Trials in which the members change, and how their changes are written down.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/tools/trial/cluster/stall.h"
#include "coterie/tools/trial/scenario.h"
#include "coterie/tools/trial/shrink.h"
#include "coterie/tools/trial/trial.h"

namespace coterie::trial {
namespace {

struct MembersAtTheEnd {
  TrialReport report;
  std::string members;  // "1 2 3r": 3 is a read replica
  std::string stopped;  // likewise
};

MembersAtTheEnd run_with_members(const std::string& lines) {
  const auto scenario = read_scenario("freeze no\nclient 0 strings\nclient 1 lock\n" + lines);
  if (!scenario) ADD_FAILURE() << scenario.error().message;
  MembersAtTheEnd end;
  sim::Simulation* simulation = nullptr;
  TrialOptions options;
  options.watch = [&](sim::Simulation& given) { simulation = &given; };
  options.ended = [&](const TrialReport&) {
    for (NodeId node : simulation->nodes()) {
      const raft::Raft* raft = raft_of(*simulation, node);
      const std::string name = " " + std::to_string(node.value);
      if (simulation->stop_reason(node)) end.stopped += name;
      if (raft != nullptr && raft->leader()) end.members += name + (raft->may_vote() ? "" : "r");
    }
  };
  end.report = run_trial(scenario.value().plan, options);
  EXPECT_TRUE(end.report.passed()) << end.report.reason;
  return end;
}

TEST(TrialOfMembers, GrowsFromOneToFiveAndShrinksToOthers) {
  const MembersAtTheEnd end = run_with_members(R"(
    nodes 6
    spares 5
    duration 6s
    at 100ms member add 2
    at 100ms member join 3
    at 1000ms member add 4
    at 1000ms member add-read-replica 5
    at 1500ms member add-read-replica 6
    at 3000ms member promote 5
    at 4000ms member remove 1
    at 4500ms member remove 2
    at 5000ms member remove 3)");
  EXPECT_EQ(end.report.member_changes, 9u);
  EXPECT_EQ(end.members, " 4 5 6r");
  EXPECT_EQ(end.stopped, " 1 2 3");
}

TEST(TrialOfMembers, GoesOnWhenNodesMoveAndSwapTheirAddresses) {
  const MembersAtTheEnd end = run_with_members(R"(
    nodes 4
    spares 1
    duration 9s
    at 100ms member join 4
    at 2500ms member swap 1 2
    at 5500ms member move 3
    at 8000ms member remove 4)");
  EXPECT_EQ(end.report.member_changes, 4u);
  EXPECT_EQ(end.members, " 1 2 3");
}

TEST(TrialOfMembers, LetsNoFormerMajorityFormASecondCluster) {
  const MembersAtTheEnd end = run_with_members(R"(
    nodes 3
    duration 8s
    at 100ms kill node 3 for 3500ms
    at 1000ms member remove 3
    at 2500ms member remove 2
    at 3500ms partition side 1 for 4000ms
    at 5000ms member start 2)");
  EXPECT_EQ(end.members, " 1");
  EXPECT_EQ(end.stopped, " 2 3");
}

// The leader hears it and gives it a place, but it hears nothing until it has been removed.
TEST(TrialOfMembers, AddsANodeAgainThatWasRemovedWhileItWasStillEmpty) {
  const MembersAtTheEnd end = run_with_members(R"(
    nodes 2
    spares 1
    duration 3s
    at 50ms lossy node 1 peer 2 amount 1000 for 2400ms
    at 100ms member join 2
    at 1200ms member remove 2
    at 2500ms member add-old-data 2)");
  EXPECT_EQ(end.report.member_changes, 3u);
  EXPECT_EQ(end.members, " 1 2");
}

TEST(TrialOfMembers, IsWrittenDownReadBackAndShrunk) {
  Scenario scenario;
  PlanOptions drawn;
  drawn.members = true;
  for (; drawn.seed <= 100 && scenario.plan.changes.size() <= 5; ++drawn.seed)
    scenario.plan = draw_plan(drawn);
  ASSERT_GT(scenario.plan.changes.size(), 5u);
  EXPECT_EQ(read_scenario(write_scenario(scenario)).value().plan, scenario.plan);

  const PlannedChange needed = scenario.plan.changes[3];
  ShrinkOptions options;
  options.record = [](const Plan&) { return Decisions(); };
  options.run = [&](const Plan& plan) {
    TrialReport report;
    for (const PlannedChange& change : plan.changes) {
      if (change.kind == needed.kind && change.node == needed.node)
        report.failure = Failure::invariant;
    }
    return report;
  };
  EXPECT_EQ(shrink(scenario.plan, options).plan.changes.size(), 1u);
}

TEST(TrialOfMembers, SaysWhatIsWrongWithAChange) {
  const std::pair<std::string, std::string> wrong[] = {
      {"at 5ms member", "expected `at <n>ms member CHANGE NODE`"},
      {"at 5ms member evict 1", "there is no such change; there are: add,"},
      {"at 5ms member add 0", "it takes the number of a node"},
      {"at 5ms member swap 1 1", "it takes the numbers of two nodes"},
      {"at 5ms member remove-leader 1", "it takes no node"},
      {"at 5ms member add 4", "there is no such node"},
      {"spares 3", "`spares` must be less than `nodes`"}};
  for (const auto& [line, complaint] : wrong) {
    const auto scenario = read_scenario("nodes 3\nclient 0 strings\n" + line);
    ASSERT_FALSE(scenario) << line;
    EXPECT_THAT(scenario.error().message, ::testing::HasSubstr(complaint));
  }
}

}  // namespace
}  // namespace coterie::trial
