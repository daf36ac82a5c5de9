// The outcomes of two runs of one lab are shown side by side, pictures and rows.
#include "coterie/course/lab_runner/report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/test_lab.h"

namespace coterie::lab {
namespace {

using testing::ContainsRegex;
using testing::HasSubstr;
using testing::Not;

std::string compared(const std::vector<const char*>& losses) {
  const Lab lab = test_lab();
  std::vector<Compared> all;
  for (const char* loss : losses) {
    Setup setup = standard_setup(lab);
    EXPECT_TRUE(setup.settings.set("loss", loss));
    all.push_back({std::string("loss=") + loss, lab.run(setup)});
  }
  return comparison_text(lab, standard_setup(lab), all);
}

TEST(Comparison, OfTwoHasTheirPicturesBesideEachOther) {
  const std::string text = compared({"0.1", "0.5"});
  EXPECT_THAT(text, ContainsRegex("\nIt rises +It rises\n"));
  EXPECT_THAT(text, ContainsRegex("loss=0.1 +expected +loss=0.5 +expected"));
  for (const std::string_view line : split_at(text, '\n'))
    EXPECT_LE(line.size(), ReportOptions{}.width);
}

TEST(Comparison, OfThreeHasThemBelowEachOther) {
  const std::string text = compared({"0.1", "0.2", "0.5"});
  EXPECT_THAT(text, Not(ContainsRegex("It rises +It rises")));
  EXPECT_THAT(text, HasSubstr("\nIt rises\n"));
}

Outcome with_rows(std::vector<Row> rows) {
  Outcome outcome = test_outcome(standard_setup(test_lab()));
  outcome.rows = std::move(rows);
  return outcome;
}

// The line of a row as its columns; empty: there is none.
std::string line_of(const std::string& text, const std::string& row) {
  const size_t at = text.find("\n  " + row);
  return at == std::string::npos ? "" : text.substr(at + 1, text.find('\n', at + 1) - at - 1);
}

TEST(Comparison, RowsThatSayTheSameStandInOneLine) {
  const auto writable = [](const char* name, double share) {
    return bounded(name, Row::Claim::at_least, share, 50, "%", "");
  };
  const std::vector<Compared> all = {
      {"copies=3",
       with_rows(
           {counted("3 copies, readable", 99, 99, "%", ""), writable("3 copies, writable", 90),
            counted("waits up to 3 s: lost", 1, 1, "", ""), counted("only here", 7, 7, "", "")})},
      {"copies=4",
       with_rows({counted("3 copies, readable", 99, 99, "%", ""), writable("4 copies, writable", 8),
                  counted("waits up to 250 µs: lost", 2, 2, "", "")})}};
  const std::string text = comparison_text(test_lab(), standard_setup(test_lab()), all);
  EXPECT_THAT(line_of(text, "3 copies, readable"), ContainsRegex("99 % +99 % +99 % +99 %"));
  EXPECT_THAT(line_of(text, "... copies, writable"), ContainsRegex("90 % +50 % +NO 8 % +50 %"));
  EXPECT_THAT(line_of(text, "waits up to ... lost"), ContainsRegex(" 1 +1 +2 +2"));
  EXPECT_THAT(line_of(text, "only here"), ContainsRegex(" 7 +7 +-"));
  // All numbers of a column end in the same place, whatever the verdict.
  EXPECT_EQ(line_of(text, "3 copies, readable").size(),
            line_of(text, "... copies, writable").size());
}

TEST(Columns, AreAsWideAsWhatIsSeen) {
  const std::string text = columns_text({{"250 µs", "a"}, {"250 ms", "b"}});
  EXPECT_EQ(text, "  250 µs  a\n  250 ms  b\n");
}

TEST(Report, ExamplesAreNoClaims) {
  const Lab lab = test_lab();
  const Outcome outcome =
      with_rows({counted("messages", 3, 3, "", ""), example(counted("always", 5, 5, "", "")),
                 closed_form("a formula", 1.5, 1.5, 0.1, "s", "")});
  const std::string text = report_text(lab, standard_setup(lab), outcome);
  EXPECT_THAT(text, HasSubstr("All 2 claims hold."));
  EXPECT_GT(text.find("always"), text.find("Examples, which no mistake of this lab changes"));
  // What is computed is not called measured.
  EXPECT_THAT(line_of(text, "ok  a formula"), HasSubstr("1.5 s, known 1.5 s"));
}

TEST(Report, AFittedCheckIsNeitherAClaimNorTheory) {
  const Lab lab = test_lab();
  const auto report = [&](double measured) {
    return report_text(
        lab, standard_setup(lab),
        with_rows({counted("messages", 3, 3, "", ""), counted("votes", 2, 2, "", ""),
                   fitted(bounded("the wait", Row::Claim::at_most, measured, 5, "s", ""))}));
  };
  EXPECT_THAT(report(4), HasSubstr("All 2 claims hold."));
  EXPECT_THAT(report(4),
              ContainsRegex("fitted to measurements.*\n +measured +expected.*\n +ok +the wait"));
  EXPECT_THAT(report(6), HasSubstr("\n1 of 1 fitted check fails.\n"));
  EXPECT_THAT(report(6), Not(HasSubstr("claims hold")));
}

TEST(Report, AWrongExampleIsNoSuccess) {
  const Lab lab = test_lab();
  const Outcome outcome =
      with_rows({counted("messages", 3, 3, "", ""), example(counted("always", 4, 5, "", ""))});
  EXPECT_THAT(report_text(lab, standard_setup(lab), outcome),
              HasSubstr("\n1 of 1 example is wrong.\n"));
}

TEST(Comparison, NamesTheRunsInWhichAMistakeWentUnnoticed) {
  auto setup = standard_setup(test_lab());
  setup.broken = "haste";
  const std::string text =
      comparison_text(test_lab(), setup,
                      {{"nodes=1", with_rows({counted("messages", 3, 3, "", "")})},
                       {"nodes=2", with_rows({counted("messages", 2, 3, "", "")})}});
  EXPECT_THAT(text, HasSubstr("nodes=1: The mistake went unnoticed"));
  EXPECT_THAT(text, Not(HasSubstr("nodes=2: The mistake went unnoticed")));
}

}  // namespace
}  // namespace coterie::lab
