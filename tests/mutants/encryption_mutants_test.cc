// The planted bugs of encryption at rest, which only a plan with encryption can show. Each gets the
// kinds of faults that it needs, so that a few short runs find it.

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

class EncryptionMutants : public ::testing::Test {
 protected:
  void SetUp() override { use_cryptography(encryption::openssl_cryptography()); }

  static PlanOptions plans_with(std::set<FaultKind> faults) {
    return {.clients = 4,
            .duration = seconds(5),
            .pause_mean = milliseconds(60),
            .only = std::move(faults),
            .encryption = true};
  }

  static std::string found(const std::string& mutant, std::set<FaultKind> faults) {
    return how_found(mutant, 200, plans_with(std::move(faults)));
  }

  // For a bug that needs one particular fault, given as lines of a scenario.
  static std::string found_in(const std::string& mutant, const std::string& lines) {
    return how_found_in(
        mutant, "encryption yes\nfreeze no\nkeys 3\nclient 0 strings\nclient 1 strings\n" + lines);
  }
};

TEST_F(EncryptionMutants, WithoutThemKeysChangeAndTheRunIsRepeatable) {
  Scenario scenario;
  scenario.plan = draw_plan(plans_with({FaultKind::crash, FaultKind::kill}));
  const TrialReport report = run_trial(scenario.plan);
  EXPECT_TRUE(report.passed()) << report.reason;
  EXPECT_GT(report.key_changes, 0u);
  EXPECT_EQ(run_trial(read_scenario(write_scenario(scenario))->plan).digest, report.digest);
}

TEST_F(EncryptionMutants, NonceWithoutSalt) {
  EXPECT_THAT(found_in("nonce-without-salt",
                       "duration 900ms\n"
                       "at 300ms stall node 2 amount 1 for 300ms\n"
                       "at 400ms crash node 2 amount 2 for 20ms\n"),
              HasSubstr("the same nonce"));
}

TEST_F(EncryptionMutants, TagNotChecked) {
  EXPECT_NE(found("tag-not-checked", {FaultKind::rot, FaultKind::rot_snapshot}), "");
}

TEST_F(EncryptionMutants, DamagedKeyTakenForWrongKey) {
  EXPECT_THAT(found_in("damaged-key-taken-for-wrong-key",
                       "duration 900ms\nat 800ms rot node 2 for 20ms seed 1\n"),
              HasSubstr("wrong encryption key"));
}

TEST_F(EncryptionMutants, OldSegmentStaysInUse) {
  EXPECT_THAT(found_in("old-segment-stays-in-use", "duration 3s\n"), HasSubstr("does not replace"));
}

TEST_F(EncryptionMutants, OldSegmentsOverlooked) {
  EXPECT_THAT(found("old-segments-overlooked", {FaultKind::stall}), HasSubstr("reports all files"));
}

TEST_F(EncryptionMutants, OldFilesCanComeBack) {
  EXPECT_THAT(found("old-files-can-come-back", {FaultKind::drift}), HasSubstr("reports all files"));
}

TEST_F(EncryptionMutants, ReceivedSnapshotInClear) {
  EXPECT_THAT(found("received-snapshot-in-clear", {FaultKind::wipe}),
              HasSubstr("reports all files"));
}

}  // namespace
}  // namespace coterie::trial
