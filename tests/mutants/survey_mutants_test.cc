// The one-line bugs by which `coterie sim --everything` is measured (docs/internals/testing/everything.md).
#include <algorithm>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/encryption/cryptography.h"
#include "coterie/tools/trial/key_changes.h"
#include "coterie/tools/trial/plan/plan_everything.h"
#include "tests/mutants/hunt.h"
#include "tests/mutants/mutant_test_util.h"

namespace coterie::trial {
namespace {

struct SurveyBug {
  const char* name;
  const char* focus;
  uint64_t seed;  // that has found it
};
void PrintTo(const SurveyBug& bug, std::ostream* out) { *out << bug.name; }

constexpr SurveyBug survey_bugs[] = {
    {"survey-abort-leaves-waiting-lock", "contention", 29},
    {"survey-answered-round-outlives-term", "sessions", 9},
    {"survey-any-beat-counts-for-leader", "transactions", 1},
    {"survey-arriving-key-loses-deadline", "progress", 20},
    {"survey-backlog-scan-skips-batch", "sites", 12},
    {"survey-backlog-sequence-restarts", "sites", 12},
    {"survey-balance-moves-pinned-slot", "placement", 15},
    {"survey-block-name-omits-large-element", "log", 4},
    {"survey-chain-read-stops-at-border", "snapshots", 4},
    {"survey-cleared-follower-stays-cleared", "sessions", 5},
    {"survey-closed-client-stays-owed", "visitors", 430},
    {"survey-cluster-size-not-followed", "members", 6},
    {"survey-cut-keeps-first-membership", "members", 3},
    {"survey-defragments-group-without-replica", "members", 3},
    {"survey-drains-outlive-restore", "elections", 38},
    {"survey-drop-spares-unindexed-keys", "visitors", 60},
    {"survey-erased-member-stays-indexed", "commands", 327},
    {"survey-export-names-old-version", "elections", 6},
    {"survey-failed-watch-guards-nothing", "links", 2},
    {"survey-feed-appends-beyond-horizon", "progress", 20},
    {"survey-follower-needs-no-proofs", "members", 15},
    {"survey-forecast-ignores-direction", "elections", 58},
    {"survey-full-disk-ignores-inner-command", "elections", 7},
    {"survey-gone-client-counts-for-user", "members", 22},
    {"survey-gone-client-keeps-waiting", "visitors", 23},
    {"survey-grant-covers-later-reads", "sessions", 83},
    {"survey-groups-evict-regardless-of-age", "log", 31},
    {"survey-hello-spins-for-the-disk", "elections", 3},
    {"survey-increment-on-other-base", "snapshots", 4},
    {"survey-interrupted-xread-starts-anew", "visitors", 134},
    {"survey-kill-before-dry-run-stops-nothing", "elections", 6},
    {"survey-large-element-not-stored", "snapshots", 4},
    {"survey-large-segment-forgets-opening", "snapshots", 1},
    {"survey-late-pre-vote-counts", "elections", 1},
    {"survey-late-vector-overwrites-next-sketch", "search", 11},
    {"survey-late-votes-resume-twice", "elections", 8},
    {"survey-later-names-stay-behind", "access", 14},
    {"survey-leaf-prefix-counts-as-whole", "snapshots", 4},
    {"survey-learners-count-for-change", "members", 3},
    {"survey-listpack-misreads-lowest", "elections", 38},
    {"survey-loaded-document-lacks-numbers", "search", 270},
    {"survey-locked-import-is-cancelled", "contention", 35},
    {"survey-merged-sum-loses-high-bits", "visitors", 23},
    {"survey-message-overtakes-held-one", "access", 14},
    {"survey-messages-wait-for-known-users", "visitors", 134},
    {"survey-new-deadline-keeps-revision", "elections", 4},
    {"survey-new-member-overwrites-first", "access", 14},
    {"survey-new-owner-keeps-steps", "elections", 4},
    {"survey-notices-sent-again", "links", 267},
    {"survey-older-roster-believed", "members", 30},
    {"survey-one-full-disk-stops-writes", "commands", 6},
    {"survey-outdated-document-still-matches", "search", 321},
    {"survey-passage-begins-before-text", "visitors", 23},
    {"survey-pin-stays-with-unfounded-group", "links", 82},
    {"survey-port-keeps-former-groups", "members", 12},
    {"survey-preferred-leader-hands-over", "sites", 12},
    {"survey-quiet-point-ignores-lock-holders", "backups", 9},
    {"survey-read-back-overtaken-by-snapshot", "sessions", 431},
    {"survey-reads-not-resent-on-new-stream", "links", 45},
    {"survey-ready-once-caught-up", "log", 1},
    {"survey-recovered-run-spans-terms", "members", 1},
    {"survey-repair-leaves-owner-in-map", "log", 10},
    {"survey-replaced-run-not-cut", "log", 1},
    {"survey-resolver-commits-on-some-votes", "progress", 20},
    {"survey-rewritten-spare-header-loses-secret", "snapshots", 1275},
    {"survey-salvage-spares-new-keys", "elections", 191},
    {"survey-saved-limits-lose-order", "elections", 6},
    {"survey-search-needs-all-groups-large", "log", 12},
    {"survey-snapshot-block-unchecked", "operations", 50},
    {"survey-split-read-keeps-old-places", "moves", 465},
    {"survey-stale-round-adopts-strict-reads", "sites", 12},
    {"survey-stray-token-becomes-floor", "elections", 8},
    {"survey-sync-counts-when-begun", "log", 12},
    {"survey-tentative-index-covers-later-reads", "sessions", 2},
    {"survey-traced-traffic-lacks-reply", "members", 14},
    {"survey-two-copies-on-one-node", "placement", 15},
    {"survey-unblocked-wait-stays-unanswered", "members", 5},
    {"survey-unsubscribe-overtakes-replies", "visitors", 134},
    {"survey-values-appended-during-sync-count", "snapshots", 4},
    {"survey-view-counts-nodes-for-elements", "visitors", 23},
    {"survey-voided-number-counts-as-sealed", "log", 34},
    {"survey-waiters-outlive-session", "sessions", 61},
    {"survey-waiting-client-is-idle", "members", 2},
    {"survey-watched-transaction-is-a-read", "commands", 179},
    {"survey-witness-judged-as-data-node", "transactions", 150},
    {"survey-witness-sends-its-snapshot", "witness", 118},
    {"survey-write-back-frees-ring-early", "transactions", 1},
};

class Survey : public testing::TestWithParam<SurveyBug> {};

// Any change of the server's timing changes the runs, so further seeds of the same focus may follow.
TEST_P(Survey, FindsTheBug) {
  use_cryptography(encryption::openssl_cryptography());
  PlanOptions options = everything_plan_options();
  options.focus = GetParam().focus;
  const auto found = hunt(GetParam().name, seeds_from(GetParam().seed, 500), options);
  ASSERT_TRUE(found);
  std::cout << "seed " << found->seed << " (listed: " << GetParam().seed << "): " << found->reason
            << "\n";
}
INSTANTIATE_TEST_SUITE_P(Bugs, Survey, testing::ValuesIn(survey_bugs));

TEST(SurveyBugs, AreAllListed) {
  std::vector<std::string> listed;
  for (const SurveyBug& bug : survey_bugs) listed.emplace_back(bug.name);
  EXPECT_THAT(listed, testing::UnorderedElementsAreArray(mutants_named("survey-")));
}

}  // namespace
}  // namespace coterie::trial
