// The planted bugs of EVENTUAL, which only a plan with its clients can show. Each gets the kinds of
// faults that it needs, so that a few short runs find it.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/encryption/cryptography.h"
#include "coterie/tools/trial/key_changes.h"
#include "coterie/tools/trial/scenario.h"
#include "coterie/tools/trial/trial.h"
#include "tests/mutants/hunt.h"

namespace coterie::trial {
namespace {

using ::testing::HasSubstr;

PlanOptions eventual_plans(std::set<FaultKind> faults) {
  return {.clients = 2,
          .duration = seconds(5),
          .pause_mean = milliseconds(100),
          .only = std::move(faults),
          .eventual = 3};
}

TEST(EventualMutants, WithoutThemTheRunPassesAndIsRepeatable) {
  Scenario scenario;
  scenario.plan = draw_plan(eventual_plans({FaultKind::crash, FaultKind::partition}));
  const TrialReport report = run_trial(scenario.plan);
  EXPECT_TRUE(report.passed()) << report.reason;
  EXPECT_FALSE(report.vacuous);
  EXPECT_EQ(run_trial(read_scenario(write_scenario(scenario))->plan).digest, report.digest);
}

TEST(EventualMutants, AppliedAgain) {
  EXPECT_THAT(how_found("eventual-applied-again", 200, eventual_plans({FaultKind::kill})),
              HasSubstr("applied twice"));
}

TEST(EventualMutants, SnapshotWithoutMarks) {
  EXPECT_NE(how_found("eventual-snapshot-without-marks", 200, eventual_plans({FaultKind::kill})),
            "");
}

TEST(EventualMutants, StreamReused) {
  EXPECT_THAT(how_found("eventual-stream-reused", 200, eventual_plans({FaultKind::kill})),
              HasSubstr("of EVENTUAL is"));  // lost, or out of the order of its ids
}

TEST(EventualMutants, NotSynced) {
  EXPECT_THAT(how_found("eventual-not-synced", 200,
                        eventual_plans({FaultKind::crash, FaultKind::partition})),
              HasSubstr("is lost"));
}

TEST(EventualMutants, DroppedWhenSent) {
  EXPECT_THAT(how_found("eventual-dropped-when-sent", 200,
                        eventual_plans({FaultKind::kill, FaultKind::partition})),
              HasSubstr("is lost"));
}

TEST(EventualMutants, FullDiskIgnored) {
  EXPECT_THAT(how_found("eventual-full-disk-ignored", 200, eventual_plans({FaultKind::full})),
              HasSubstr("is lost"));
}

TEST(EventualMutants, InClear) {
  use_cryptography(encryption::openssl_cryptography());
  PlanOptions options = eventual_plans({FaultKind::drift});
  options.encryption = true;
  EXPECT_THAT(how_found("eventual-in-clear", 200, options), HasSubstr("reports all files"));
}

}  // namespace
}  // namespace coterie::trial
