// Every planted bug must be found by whole clusters on trial. The seed in the table of
// docs/internals/testing/planted-bugs.md is tried first, so that the test takes seconds. If schedules have
// changed, the test searches for another.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <numeric>
#include <sstream>
#include <string>

#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "coterie/base/test_paths.h"
#include "coterie/server/encryption/cryptography.h"
#include "coterie/tools/trial/key_changes.h"
#include "coterie/tools/trial/plan/mutants.h"
#include "coterie/tools/trial/scenario.h"
#include "coterie/tools/trial/trial.h"
#include "tests/mutants/hunt.h"
#include "tests/sim/chosen_seeds.h"

namespace coterie::trial {
namespace {

std::string test_name(std::string_view mutant) {
  std::string name(mutant);
  std::replace(name.begin(), name.end(), '-', '_');
  return name;
}

testing::AssertionResult is_found(const std::string& mutant) {
  const std::optional<Found> found = hunt_anywhere(mutant);
  if (!found) return testing::AssertionFailure() << mutant << " survives all seeds";
  return testing::AssertionSuccess() << "seed " << found->seed << ": " << found->reason;
}

class SimMutants : public testing::TestWithParam<std::string> {};

TEST_P(SimMutants, IsFound) { EXPECT_TRUE(is_found(GetParam())); }

std::vector<std::string> names_in_words() {
  std::vector<std::string> names;
  for (const MutantDescription& mutant : described_mutants()) names.emplace_back(mutant.name);
  return names;
}

INSTANTIATE_TEST_SUITE_P(Planted, SimMutants, testing::ValuesIn(names_in_words()),
                         [](const auto& param) { return test_name(param.param); });

// One line changed in the code that runs in production makes the simulator fail: what it runs
// is no model.
TEST(ProductionRaft, QuorumOneShortMakesTheSimulatorFail) {
  EXPECT_TRUE(is_found("quorum-one-short"));
}
TEST(ProductionRaft, VoteNotPersistedMakesTheSimulatorFail) {
  EXPECT_TRUE(is_found("vote-not-persisted"));
}

// The other bugs in Raft's changes of members are left to raft_mutants_test.cc.
TEST(ProductionRaft, WrongChangesOfMembersMakeTheSimulatorFail) {
  std::vector<uint64_t> seeds(200);
  std::iota(seeds.begin(), seeds.end(), 1);
  for (const char* name : {"member-change-before-own-commit", "member-two-changes-at-once",
                           "member-promoted-before-caught-up", "member-read-replica-promoted",
                           "member-leader-removes-itself", "member-removal-sent-before-commit"})
    EXPECT_TRUE(hunt(name, seeds, chosen_plan())) << name;
}

TEST(Defragmenter, AStaleIndexMakesTheSimulatorFail) {
  std::vector<uint64_t> seeds(60);
  std::iota(seeds.begin(), seeds.end(), 1);
  PlanOptions options = chosen_plan();
  options.governor = true;
  EXPECT_TRUE(hunt("defragmenter-forgets-deadline", seeds, options));
}

// No drawn plan restores a directory or changes the data of a replica: restore_mutants_test.cc and
// divergence_mutants_test.cc find those bugs.
std::vector<std::string> within_reach() {
  std::vector<std::string> names = all_mutants();
  std::erase(names, "restored-directory-votes");
  std::erase(names, "committed-entries-discarded");
  std::erase(names, "digest-left-empty");
  // These need a schedule of their own: members_mutants_test.cc.
  for (const char* name :
       {"removed-node-goes-on", "removal-is-not-recorded", "old-data-take-the-new-seat",
        "old-removal-bars-new-node", "uncommitted-roster-is-believed", "late-member-request",
        "removal-notice-ignored", "one-claim-takes-the-data", "less-protected-node-is-taken-in"})
    std::erase(names, name);
  // These are found among bare Raft machines: raft_mutants_test.cc.
  std::erase_if(names, [](const std::string& name) { return name.starts_with("asker-"); });
  // No drawn plan takes a backup: backup_mutants_test.cc.
  std::erase_if(names, [](const std::string& name) { return name.starts_with("backup-"); });
  // Nor is a feed restored: feed_mutants_test.cc.
  std::erase(names, "feed-repeats-ids-after-restore");
  // Nor do its users have feeds, or fill the table of ONCE: feed_mutants_test.cc.
  std::erase_if(names, [](const std::string& name) { return name.starts_with("tenant-"); });
  // Nor does it shard a cluster unasked: shard_mutants_test.cc and shard_feed_mutants_test.cc.
  std::erase_if(names, [](const std::string& name) { return name.starts_with("shard-"); });
  // Nor does it reset log time: time_mutants_test.cc.
  std::erase_if(names, [](const std::string& name) { return name.starts_with("time-reset-"); });
  // Nor does it defragment: above.
  std::erase_if(names, [](const std::string& name) { return name.starts_with("defragmenter-"); });
  // Nor does it run a pipe: pipe_mutants_test.cc.
  std::erase_if(names, [](const std::string& name) { return name.starts_with("pipe-"); });
  // These need a change of members: below, raft_mutants_test.cc and members_mutants_test.cc.
  std::erase_if(names, [](const std::string& name) { return name.starts_with("member-"); });
  // These have runs of their own: read_mutants_test.cc.
  std::erase_if(names, [](const std::string& name) {
    return name.starts_with("lease-") || name.starts_with("pipelined-read-");
  });
  // Likewise: everything_mutants_test.cc.
  std::erase_if(names, [](const std::string& name) {
    return name.starts_with("login-") || name.starts_with("replay-") || name.starts_with("mixed-");
  });
  // Likewise: flow_mutants_test.cc.
  std::erase_if(names, [](const std::string& name) { return name.starts_with("flow-"); });
  // Likewise: offer_mutants_test.cc.
  std::erase_if(names, [](const std::string& name) { return name.starts_with("offer-"); });
  // So have these: disk_mutants_test.cc.
  std::erase_if(names, [](const std::string& name) { return name.starts_with("disk-"); });
  // These need memory to be short: copy_mutants_test.cc.
  std::erase_if(names, [](const std::string& name) { return name.starts_with("copy-"); });
  // These have tests of their own: see tiering_bugs.cmake, and the files that are named after them.
  for (const char* prefix :
       {"tiering-", "increment-", "search-", "witness-", "reused-", "replicaof-", "survey-",
        "admin-", "port-", "bundle-", "rest-", "distance-", "erasure-", "standby-", "key-restore-"})
    std::erase_if(names, [&](const std::string& name) { return name.starts_with(prefix); });
  // These need an import: import_mutants_test.cc.
  for (const char* name :
       {"import-step-applied-again", "import-step-behind-gap", "import-old-owner-writes",
        "import-loses-expired-keys", "snapshot-without-import", "import-admits-writers"})
    std::erase(names, name);
  // These need clients that use EVENTUAL: eventual_mutants_test.cc.
  std::erase_if(names, [](const std::string& name) { return name.starts_with("eventual-"); });
  // These need a plan with zones: zones_mutants_test.cc.
  std::erase_if(names, [](const std::string& name) {
    return name.starts_with("drain") || name.starts_with("preferred-zone-") ||
           name.starts_with("staleness-") || name.starts_with("read-token-");
  });
  // These need a plan with encryption: encryption_mutants_test.cc.
  for (const char* name :
       {"nonce-without-salt", "tag-not-checked", "damaged-key-taken-for-wrong-key",
        "received-snapshot-in-clear", "old-segment-stays-in-use", "old-segments-overlooked",
        "old-files-can-come-back"})
    std::erase(names, name);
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
    std::ifstream in(file.path(), std::ios::binary);
    std::ostringstream text;
    text << in.rdbuf();
    const auto scenario = read_scenario(text.str());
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
