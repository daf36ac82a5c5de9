#include "coterie/course/labs/33-mapreduce/theory.h"

#include <gtest/gtest.h>

#include "coterie/course/labs/33-mapreduce/page_rank.h"
#include "coterie/course/labs/test_run.h"

namespace coterie::labs::word_counting {
namespace {

TEST(MapReduceTheory, AgreesWithCasesCountedByHand) {
  EXPECT_DOUBLE_EQ(phase_with_backups(12, 12, 1.2), 2.2);
  EXPECT_DOUBLE_EQ(phase_with_backups(36, 12, 1.2), 5.2);
  // Two draws of words with 2/3 and 1/3 differ in 4 cases of 9.
  EXPECT_NEAR(distinct_words(2, 2), 1 + 4.0 / 9, 1e-12);
  EXPECT_NEAR(local_share(2, 6), (0.75 + 0.5) / 2, 1e-12);
  // Three cards of one given suit: 286 of 22,100 hands.
  EXPECT_DOUBLE_EQ(all_in_rack(4, 13), 286.0 / 22'100);
  EXPECT_DOUBLE_EQ(in_rack_and_machine(2, 3), 1.0 / 6);
}

// a = 0.15 + 0.85 c, b = 0.15 + 0.85 a / 2, c = 0.15 + 0.85 (a / 2 + b)
TEST(MapReduceTheory, PageRankSolvesItsEquations) {
  const std::map<std::string, double> solved{{"a", 1.16337}, {"b", 0.64443}, {"c", 1.19220}};
  const Ranked ranked = page_rank({{"a", "b c"}, {"b", "c"}, {"c", "a"}}, {Keep::in_memory, 60, 5});
  ASSERT_EQ(ranked.ranks.size(), 3u);
  for (const mr::Record& page : ranked.ranks)
    EXPECT_NEAR(static_cast<double>(mr::number_in(page.value)) / 1e6, solved.at(page.key), 1e-4);
}

TEST(MapReduceLab, TitlesSayWhatHappened) {
  const lab::Outcome outcome = run_briefly("mapreduce", "no-backup");
  EXPECT_EQ((outcome.finding + outcome.plots[0].title).find("backup"), std::string::npos);
  const lab::Outcome equal = run_briefly("mapreduce", "equal-machines");
  EXPECT_TRUE(equal.story.value().title.starts_with("All workers are equally fast"));
}

TEST(MapReduceLab, ClaimsTheRuleOfLocalityAndNotItsApproximation) {
  const char* rule = "... elsewhere, though a local task waited";
  const lab::Outcome outcome = run_briefly("mapreduce");
  EXPECT_FALSE(outcome.row("map tasks on a machine that has the block").is_claim());
  EXPECT_TRUE(outcome.row(rule).ok());
  EXPECT_FALSE(run_briefly("mapreduce", "any-worker").row(rule).ok());
}

}  // namespace
}  // namespace coterie::labs::word_counting
