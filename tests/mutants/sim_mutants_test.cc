// Every planted bug must be found by whole clusters on trial. The seed in the table of
// docs/internals/testing/planted-bugs.md is tried first, so that the test takes seconds. If schedules have
// changed, the test searches for another.
#include <algorithm>
#include <filesystem>
#include <string>

#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "coterie/base/test_golden.h"
#include "coterie/base/test_paths.h"
#include "coterie/server/encryption/cryptography.h"
#include "coterie/tools/trial/key_changes.h"
#include "coterie/tools/trial/plan/mutants.h"
#include "coterie/tools/trial/scenario.h"
#include "coterie/tools/trial/trial.h"
#include "tests/mutants/hunt.h"
#include "tests/mutants/mutant_test_util.h"
#include "tests/sim/chosen_seeds.h"

namespace coterie::trial {
namespace {

// One line changed in the code that runs in production makes the simulator fail: what it runs
// is no model.
class SimMutants : public testing::TestWithParam<std::string> {};

TEST_P(SimMutants, IsFound) { EXPECT_TRUE(hunt_anywhere(GetParam())) << "it survives all seeds"; }

std::vector<std::string> names_in_words() {
  std::vector<std::string> names;
  for (const MutantDescription& mutant : described_mutants()) names.emplace_back(mutant.name);
  return names;
}

INSTANTIATE_TEST_SUITE_P(Planted, SimMutants, testing::ValuesIn(names_in_words()),
                         [](const auto& param) { return test_name_of(param.param); });

// The other bugs in Raft's changes of members are left to raft_mutants_test.cc.
TEST(ProductionRaft, WrongChangesOfMembersMakeTheSimulatorFail) {
  for (const char* name : {"member-change-before-own-commit", "member-two-changes-at-once",
                           "member-promoted-before-caught-up", "member-read-replica-promoted",
                           "member-leader-removes-itself", "member-removal-sent-before-commit"})
    EXPECT_TRUE(hunt(name, seeds_from(1, 200), chosen_plan())) << name;
}

TEST(Defragmenter, AStaleIndexMakesTheSimulatorFail) {
  PlanOptions options = chosen_plan();
  options.governor = true;
  EXPECT_TRUE(hunt("defragmenter-forgets-deadline", seeds_from(1, 60), options));
}

// How the names begin of the bugs that other tests find, each with the reason and that test.
constexpr std::string_view found_elsewhere[] = {
    // No drawn plan restores a directory or changes the data of a replica: restore_mutants_test.cc and
    // divergence_mutants_test.cc.
    "restored-directory-votes", "committed-entries-discarded", "digest-left-empty",
    // These need a schedule of their own: members_mutants_test.cc.
    "removed-node-goes-on", "removal-is-not-recorded", "old-data-take-the-new-seat",
    "old-removal-bars-new-node", "uncommitted-roster-is-believed", "late-member-request",
    "removal-notice-ignored", "one-claim-takes-the-data", "less-protected-node-is-taken-in",
    // These are found among bare Raft machines: raft_mutants_test.cc.
    "asker-",
    // No drawn plan takes a backup: backup_mutants_test.cc.
    "backup-",
    // Nor is a feed restored, nor do its users have feeds or fill the table of ONCE: feed_mutants_test.cc.
    "feed-repeats-ids-after-restore", "tenant-",
    // Nor does it shard a cluster unasked: shard_mutants_test.cc and shard_feed_mutants_test.cc.
    "shard-",
    // Nor does it reset log time: time_mutants_test.cc.
    "time-reset-",
    // Nor does it defragment: above.
    "defragmenter-",
    // Nor does it run a pipe: pipe_mutants_test.cc.
    "pipe-",
    // These need a change of members: above, raft_mutants_test.cc and members_mutants_test.cc.
    "member-",
    // These have runs of their own: read_mutants_test.cc.
    "lease-", "pipelined-read-",
    // Likewise: everything_mutants_test.cc.
    "login-", "replay-", "mixed-",
    // Likewise: flow_mutants_test.cc, offer_mutants_test.cc and disk_mutants_test.cc.
    "flow-", "offer-", "disk-",
    // These need memory to be short: copy_mutants_test.cc.
    "copy-",
    // These have tests of their own: see tiering_bugs.cmake, and the files that are named after them.
    "tiering-", "increment-", "search-", "witness-", "reused-", "replicaof-", "survey-", "admin-",
    "port-", "bundle-", "rest-", "distance-", "erasure-", "standby-", "key-restore-",
    // These need an import: import_mutants_test.cc.
    "import-step-applied-again", "import-step-behind-gap", "import-old-owner-writes",
    "import-loses-expired-keys", "snapshot-without-import", "import-admits-writers",
    // These need clients that use EVENTUAL: eventual_mutants_test.cc.
    "eventual-",
    // These need a plan with zones: zones_mutants_test.cc.
    "drain", "preferred-zone-", "staleness-", "read-token-",
    // These need a plan with encryption: encryption_mutants_test.cc.
    "nonce-without-salt", "tag-not-checked", "damaged-key-taken-for-wrong-key",
    "received-snapshot-in-clear", "old-segment-stays-in-use", "old-segments-overlooked",
    "old-files-can-come-back"};

std::vector<std::string> within_reach() {
  std::vector<std::string> names = all_mutants();
  for (const std::string_view start : found_elsewhere)
    std::erase_if(names, [&](const std::string& name) { return name.starts_with(start); });
  return names;
}

TEST(Mutants, AreAllDescribedAndNoMore) {
  std::vector<std::string> names = names_in_words();
  std::sort(names.begin(), names.end());
  EXPECT_EQ(names, within_reach());
  EXPECT_GE(names.size(), 50u);
}

TEST(Mutants, AreAllInTheTable) {
  std::vector<std::string> in_table;
  for (const auto& [name, documented] : documented_seeds()) {
    in_table.push_back(name);
    EXPECT_GE(documented.seed, 1u) << name;
  }
  EXPECT_EQ(in_table, within_reach()) << "run mutants_table --write, which rewrites " << table_path;
}

TEST(Mutants, AreAbsentUntilChosen) {
  PlanOptions options = chosen_plan();
  options.duration = seconds(3);
  EXPECT_FALSE(try_plan("", draw_plan(options)));
  EXPECT_FALSE(choose_mutant("no-such-bug"));
}

// What shrinking has left of a failing seed: it fails as it says with the bug, and passes without.
TEST(Scenarios, FailWithTheirBugAndOnlyWithIt) {
  use_cryptography(encryption::openssl_cryptography());
  size_t scenarios = 0;
  for (const auto& file : std::filesystem::directory_iterator(source_path("tests/golden/sim"))) {
    if (file.path().extension() != ".txt") continue;
    const auto scenario = read_scenario(file_text(file.path()));
    ASSERT_TRUE(scenario) << file.path() << ": " << scenario.error().message;
    if (scenario->mutant.empty()) continue;  // sim.story.* runs it, and checks what it expects
    EXPECT_FALSE(try_plan("", scenario->plan)) << file.path();
    const auto found = try_plan(scenario->mutant, scenario->plan);
    ASSERT_TRUE(found) << file.path() << ": mutants_table --write makes it anew";
    EXPECT_EQ(found->failure, failure_word(scenario->expected)) << file.path();
    ++scenarios;
  }
  EXPECT_GE(scenarios, 2u);
}

}  // namespace
}  // namespace coterie::trial
