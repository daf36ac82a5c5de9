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
    {"survey-abort-leaves-waiting-lock", 122},
    {"survey-answered-round-outlives-term", 3092},
    {"survey-any-beat-counts-for-leader", 2},
    {"survey-backlog-scan-skips-batch", 12},
    {"survey-backlog-sequence-restarts", 12},
    {"survey-balance-moves-pinned-slot", 418},
    {"survey-block-name-omits-large-element", 468},
    {"survey-chain-read-stops-at-border", 66},
    {"survey-cut-keeps-first-membership", 68},
    {"survey-delegate-serves-nobody", 29},
    {"survey-feed-appends-beyond-horizon", 2206},
    {"survey-grant-covers-later-reads", 9},
    {"survey-increment-on-other-base", 141},
    {"survey-kill-before-dry-run-stops-nothing", 63},
    {"survey-large-element-not-stored", 66},
    {"survey-large-segment-forgets-opening", 1759},
    {"survey-late-pre-vote-counts", 1},
    {"survey-late-vector-overwrites-next-sketch", 11},
    {"survey-leaf-prefix-counts-as-whole", 35},
    {"survey-learners-count-for-change", 161},
    {"survey-notices-sent-again", 70},
    {"survey-older-roster-believed", 30},
    {"survey-outdated-document-still-matches", 25},
    {"survey-preferred-leader-hands-over", 12},
    {"survey-queue-lock-omits-database", 91},
    {"survey-quiet-point-ignores-lock-holders", 351},
    {"survey-read-back-overtaken-by-snapshot", 923},
    {"survey-reads-not-resent-on-new-stream", 163},
    {"survey-recovered-run-spans-terms", 61},
    {"survey-resolver-commits-on-some-votes", 1847},
    {"survey-rewritten-spare-header-loses-secret", 767},
    {"survey-snapshot-block-unchecked", 106},
    {"survey-split-read-keeps-old-places", 83},
    {"survey-stale-round-adopts-strict-reads", 105},
    {"survey-tentative-index-covers-later-reads", 350},
    {"survey-two-copies-on-one-node", 46},
    {"survey-values-appended-during-sync-count", 395},
    {"survey-waiters-outlive-session", 55},
    {"survey-witness-judged-as-data-node", 33},
    {"survey-witness-sends-its-snapshot", 69},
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
