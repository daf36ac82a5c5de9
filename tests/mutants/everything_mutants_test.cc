// The planted bugs that take the clients and faults which only `coterie sim --everything` has.
#include <algorithm>
#include <numeric>
#include <tuple>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "coterie/server/encryption/cryptography.h"
#include "coterie/tools/rehearsal/rehearsals.h"
#include "coterie/tools/trial/key_changes.h"
#include "coterie/tools/trial/plan/plan_everything.h"
#include "coterie/tools/trial/plan/plan_features.h"
#include "coterie/tools/trial/side/scenes/scenes.h"
#include "tests/mutants/hunt.h"

namespace coterie::trial {
namespace {

using ::testing::HasSubstr;

// Why the first seed with this feature fails that passes without the bug; empty: there is none.
std::string found_with(std::string_view feature, const std::string& mutant) {
  use_cryptography(encryption::openssl_cryptography());
  PlanOptions options = everything_plan_options();
  options.draws_cluster = false;  // this and the next for speed
  options.clients = 4;
  std::vector<uint64_t> seeds;
  for (; seeds.size() < 100; ++options.seed) {
    if (std::ranges::count(features_of(draw_plan(options)), feature) > 0)
      seeds.push_back(options.seed);
  }
  const auto failure = hunt(mutant, seeds, options);
  return failure ? failure->reason : "";
}

TEST(EverythingMutants, OfALeaseHolderThatIsBehind) {
  EXPECT_THAT(found_with("leases", "lease-holder-reads-while-behind"),
              ::testing::AnyOf(HasSubstr("answered a read from"), HasSubstr("does not explain")));
}

TEST(EverythingMutants, OfLoginsAtANodeThatIsBehind) {
  for (const char* name : {"login-outlasts-off", "login-outlasts-nopass"})
    EXPECT_THAT(found_with("logins", name), HasSubstr("accepted the password")) << name;
}

TEST(EverythingMutants, OfWhatOnceAndFenceHaveForgotten) {
  EXPECT_THAT(found_with("replays", "replay-of-dropped-number-runs"), HasSubstr("a second time"));
  EXPECT_THAT(found_with("many-names", "replay-of-returned-name-runs"), HasSubstr("a second time"));
  EXPECT_THAT(found_with("replays", "replay-of-dropped-token-runs"), HasSubstr("after token"));
}

TEST(EverythingMutants, OfACrashWithinTheInstallOfASnapshot) {
  EXPECT_THAT(found_with("ambushes", "mixed-short-log-not-reanchored"), HasSubstr("for damaged"));
}

TEST(EverythingMutants, OfALeaderWhoseClockIsAhead) {
  EXPECT_THAT(found_with("five-nodes", "mixed-leader-trusts-own-clock"),
              HasSubstr("no two clocks"));
}

TEST(EverythingMutants, ThatOnlyHinderProgress) {
  PlanOptions options;
  options.clients = 2;
  options.duration = seconds(1);
  options.faults = false;
  options.progress = true;
  const std::vector<uint64_t> seeds{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12};
  for (const auto& [mutant, reason] : {std::pair("flow-slow-link-is-silence", "holds an election"),
                                       {"mixed-backup-stands-still", "a backup stands still"},
                                       {"mixed-reads-wait-for-quiet", "starves"}}) {
    const auto failure = hunt(mutant, seeds, options);
    EXPECT_THAT(failure ? failure->reason : "", HasSubstr(reason)) << mutant;
  }
}

TEST(EverythingMutants, ThatTheChecksOfFocusedRunsFind) {
  use_cryptography(encryption::openssl_cryptography());
  std::vector<uint64_t> seeds(150);
  std::iota(seeds.begin(), seeds.end(), 1);
  for (const auto& [focus, mutant, reason] :
       {std::tuple("operations", "disk-files-trusted-unread", "cannot start from its files"),
        {"operations", "flow-no-detour", "with a broken link"},
        {"operations", "import-step-applied-again", "an import of"},
        {"operations", "shard-recovery-without-repair", "after the recovery"},
        {"operations", "backup-without-read-index", "a backup lacks"},
        {"operations", "time-reset-write-precedes-note", "expires too early"},
        {"operations", "time-reset-distrusts-corrected-peers", "expires too early"},
        {"operations", "time-reset-spares-idle-groups", "log time stays ahead"},
        {"backups", "shard-backup-without-locks", "a point lacks|holds a part of a transaction"},
        {"links", "shard-tracking-hears-nothing", "does not invalidate"},
        {"snapshots", "mixed-hash-forgets-order", "has lost the order"},
        {"sessions", "mixed-transaction-reads-stale", "EXEC is answered"},
        {"progress", "mixed-waiter-times-out-late", "BLPOP at node"}}) {
    PlanOptions options;
    options.shards = 3;  // or hunt() would replace the options for a bug of sharding
    options.focus = focus;
    const auto failure = hunt(mutant, seeds, options);
    EXPECT_THAT(failure ? failure->reason : "", ::testing::ContainsRegex(reason)) << mutant;
  }
}

TEST(EverythingMutants, ThatRehearsalsFind) {
  for (const auto& [mutant, rehearse, reason] :
       {std::tuple("standby-half-round-looks-whole", rehearsal::rehearse_standby, "generations"),
        {"standby-stages-nothing", rehearsal::rehearse_standby, "generations"},
        {"standby-promoted-within-a-round", rehearsal::rehearse_standby, "generations|lost writes"},
        {"standby-leaves-two-primaries", rehearsal::rehearse_standby, "goes on taking writes"},
        {"key-restore-does-not-watch", rehearsal::rehearse_undo, "overwrites a later write"},
        {"key-restore-trusts-the-backup", rehearsal::rehearse_undo, "overwrites a later write"},
        {"key-restore-forgets-its-notes", rehearsal::rehearse_undo, "back twice"},
        {"key-restore-ignores-consumers", rehearsal::rehearse_undo, "undoes an acknowledgement"},
        {"key-restore-omits-used-keys", rehearsal::rehearse_undo, "is not as it was"},
        {"key-restore-renames-half-a-value", rehearsal::rehearse_undo, "t:large"}}) {
    ASSERT_TRUE(choose_mutant(mutant));
    std::optional<std::string> wrong;
    for (uint64_t seed = 1; seed <= 100 && !wrong; ++seed) wrong = rehearse(seed);
    choose_mutant("");
    EXPECT_THAT(wrong.value_or(""), ::testing::ContainsRegex(reason)) << mutant;
  }
}

TEST(EverythingMutants, OfErasures) {
  std::vector<uint64_t> seeds(100);
  std::iota(seeds.begin(), seeds.end(), 1);
  for (const auto& [mutant, file] : {std::pair("erasure-keeps-segments", ".log"),
                                     {"erasure-keeps-value-files", ".values"},
                                     {"erasure-waits-for-no-peer", ""}}) {
    PlanOptions options;
    options.focus = "erasure";
    const auto failure = hunt(mutant, seeds, options);
    EXPECT_THAT(failure ? failure->reason : "",
                ::testing::ContainsRegex(std::string(file) + ".* of node"))
        << mutant;
  }
}

// A value stays in the journal only if its sync overlaps that of another group, and neither a restart nor a
// small ring removes it. Few drawn plans have all of that, so these are given it.
TEST(EverythingMutants, OfAnErasureThatSparesTheJournal) {
  PlanOptions options;
  options.focus = "erasure";
  std::string reason;
  for (; options.seed <= 40 && !reason.contains("shared.journal"); ++options.seed) {
    Plan plan = draw_plan(options);
    if (plan.shards == 0) continue;
    plan.faults.clear();
    plan.shard_changes.clear();
    plan.pause_us = 3'000;
    plan.knobs.sync_delay_us = 2'000;
    plan.knobs.segment_kib = plan.knobs.lone_entries = plan.knobs.side_runs = 0;
    const auto failure = try_plan("erasure-keeps-journal", plan);
    if (failure && !try_plan("", plan)) reason = failure->reason;
  }
  EXPECT_THAT(reason, HasSubstr("shared.journal of node"));
}

TEST(EverythingMutants, OfTheBlocksInIncrements) {
  std::vector<uint64_t> seeds(100);
  std::iota(seeds.begin(), seeds.end(), 1);
  PlanOptions options;
  options.focus = "erasure";
  EXPECT_TRUE(hunt("increment-blocks-misplaced", seeds, options));
}

TEST(EverythingMutants, OfTheShortcutsForDistantNodes) {
  use_cryptography(encryption::openssl_cryptography());
  std::vector<uint64_t> seeds(100);
  std::iota(seeds.begin(), seeds.end(), 1);
  for (const auto& [focus, mutant] : {std::pair("", "distance-read-misses-early-commit"),
                                      {"", "distance-sync-announced-early"},
                                      {"links", "distance-reply-overtakes-messages"}}) {
    PlanOptions options;
    options.distant = true;
    options.duration = seconds(3);
    options.focus = focus;
    EXPECT_TRUE(hunt(mutant, seeds, options)) << mutant;
  }
}

TEST(EverythingMutants, OfAStandInThatSentinelHasReplaced) {
  ASSERT_TRUE(choose_mutant("mixed-replaced-stand-in-runs-exec"));
  std::optional<std::string> wrong;
  for (uint64_t seed = 0; seed < 200 && !wrong; ++seed) wrong = play_scene(seed, {});
  choose_mutant("");
  EXPECT_THAT(wrong.value_or(""), HasSubstr("a stand-in that Sentinel has replaced"));
}

TEST(EverythingMutants, OfAWaiterWhoseOfferIsGone) {
  EXPECT_THAT(found_with("contenders", "mixed-waiter-skips-other-keys"),
              HasSubstr("keeps waiting"));
}

}  // namespace
}  // namespace coterie::trial
