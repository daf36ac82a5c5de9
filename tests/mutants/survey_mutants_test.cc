// The one-line bugs by which `coterie sim --everything` is measured (docs/internals/testing/everything.md).
#include <algorithm>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "coterie/server/encryption/cryptography.h"
#include "coterie/tools/trial/key_changes.h"
#include "coterie/tools/trial/plan/plan_everything.h"
#include "coterie/tools/trial/plan/plan_focus.h"
#include "tests/mutants/hunt.h"

namespace coterie::trial {
namespace {

struct SurveyBug {
  const char* name;
  uint64_t seed;  // that has found it
};
void PrintTo(const SurveyBug& bug, std::ostream* out) { *out << bug.name; }

constexpr SurveyBug survey_bugs[] = {
    {"survey-abort-leaves-waiting-lock", 29},
    {"survey-answered-round-outlives-term", 9},
    {"survey-any-beat-counts-for-leader", 113},
    {"survey-backlog-scan-skips-batch", 12},
    {"survey-backlog-sequence-restarts", 12},
    {"survey-balance-moves-pinned-slot", 15},
    {"survey-block-name-omits-large-element", 114},
    {"survey-chain-read-stops-at-border", 4},
    {"survey-cleared-follower-stays-cleared", 638},
    {"survey-closed-client-stays-owed", 430},
    {"survey-cluster-size-not-followed", 6},
    {"survey-cut-keeps-first-membership", 191},
    {"survey-delegate-serves-nobody", 140},
    {"survey-drop-spares-unindexed-keys", 60},
    {"survey-erased-member-stays-indexed", 327},
    {"survey-failed-watch-guards-nothing", 2576},
    {"survey-feed-appends-beyond-horizon", 486},
    {"survey-gone-client-keeps-waiting", 23},
    {"survey-grant-covers-later-reads", 83},
    {"survey-hello-spins-for-the-disk", 519},
    {"survey-increment-on-other-base", 239},
    {"survey-interrupted-xread-starts-anew", 60},
    {"survey-kill-before-dry-run-stops-nothing", 482},
    {"survey-large-element-not-stored", 522},
    {"survey-large-segment-forgets-opening", 387},
    {"survey-late-pre-vote-counts", 1},
    {"survey-late-vector-overwrites-next-sketch", 11},
    {"survey-late-votes-resume-twice", 1481},
    {"survey-leaf-prefix-counts-as-whole", 337},
    {"survey-learners-count-for-change", 598},
    {"survey-loaded-document-lacks-numbers", 270},
    {"survey-message-overtakes-held-one", 3782},
    {"survey-messages-wait-for-known-users", 134},
    {"survey-new-member-overwrites-first", 523},
    {"survey-notices-sent-again", 267},
    {"survey-older-roster-believed", 30},
    {"survey-one-full-disk-stops-writes", 697},
    {"survey-outdated-document-still-matches", 321},
    {"survey-preferred-leader-hands-over", 12},
    {"survey-queue-lock-omits-database", 140},
    {"survey-quiet-point-ignores-lock-holders", 343},
    {"survey-read-back-overtaken-by-snapshot", 431},
    {"survey-reads-not-resent-on-new-stream", 45},
    {"survey-ready-once-caught-up", 1113},
    {"survey-recovered-run-spans-terms", 141},
    {"survey-resolver-commits-on-some-votes", 1535},
    {"survey-rewritten-spare-header-loses-secret", 1275},
    {"survey-snapshot-block-unchecked", 50},
    {"survey-split-read-keeps-old-places", 465},
    {"survey-stale-round-adopts-strict-reads", 12},
    {"survey-tentative-index-covers-later-reads", 7816},
    {"survey-two-copies-on-one-node", 15},
    {"survey-unsubscribe-overtakes-replies", 134},
    {"survey-values-appended-during-sync-count", 313},
    {"survey-waiters-outlive-session", 61},
    {"survey-watched-transaction-is-a-read", 179},
    {"survey-witness-judged-as-data-node", 150},
    {"survey-witness-sends-its-snapshot", 118},
    {"survey-write-back-frees-ring-early", 39},
};

class Survey : public testing::TestWithParam<SurveyBug> {};

// Any change of the server's timing changes the runs, so further seeds of the same focus may follow.
TEST_P(Survey, FindsTheBug) {
  use_cryptography(encryption::openssl_cryptography());
  PlanOptions options = everything_plan_options();
  options.draws_focus = true;
  std::vector<uint64_t> seeds{GetParam().seed};
  while (seeds.size() < 500) seeds.push_back(seeds.back() + focus_period);
  const auto found = hunt(GetParam().name, seeds, options);
  ASSERT_TRUE(found);
  std::cout << "seed " << found->seed << " (listed: " << seeds[0] << "): " << found->reason << "\n";
}
INSTANTIATE_TEST_SUITE_P(Bugs, Survey, testing::ValuesIn(survey_bugs));

TEST(SurveyBugs, AreAllListed) {
  std::vector<std::string> planted = all_mutants(), listed;
  std::erase_if(planted, [](const std::string& name) { return !name.starts_with("survey-"); });
  for (const SurveyBug& bug : survey_bugs) listed.emplace_back(bug.name);
  EXPECT_THAT(listed, testing::UnorderedElementsAreArray(planted));
}

}  // namespace
}  // namespace coterie::trial
