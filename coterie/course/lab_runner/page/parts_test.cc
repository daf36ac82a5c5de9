// The pieces of a lab's page, each alone.
#include <gtest/gtest.h>

#include "coterie/course/lab_runner/page/axes.h"
#include "coterie/course/lab_runner/page/guess.h"
#include "coterie/course/lab_runner/page/markdown.h"
#include "coterie/course/lab_runner/page/rows.h"
#include "coterie/course/lab_runner/page/run.h"

namespace coterie::lab {

namespace {

bool says(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

std::string words(std::string_view markdown, bool beside_labs = true) {
  const Documents documents{{"coterie/course/labs/02-scaling/README.md", ""}};
  const ReadmeHtml html = readme_html(
      "# Title\n\n## What you should see\n\nnothing\n\n## Why\n\n" + std::string(markdown),
      {"coterie/course/labs/10-detectors", beside_labs ? &documents : nullptr});
  return html.why + html.rest;
}

TEST(Readme, BeginsAtWhy) {
  const std::string html = words("Because.\n\n```\n## Why not\n```\n\n## Exercise\n\nDo it.");
  EXPECT_TRUE(html.starts_with("<h2>Why</h2>"));
  EXPECT_TRUE(says(html, "<h2>Exercise</h2>"));
  EXPECT_FALSE(says(html, "should see"));
  EXPECT_EQ(readme_html("# Title\n\nNothing more.\n", {"coterie/course/labs/10-detectors"}).why,
            "");
}

TEST(Readme, LinksLeadSomewhereOrAreNone) {
  EXPECT_TRUE(says(words("[x](https://example.org/a?b=1&c=2)"),
                   "href=\"https://example.org/a?b=1&amp;c=2\">x</a>"));
  for (const char* address : {"../02-scaling/README.md", "../02-scaling/", "../02-scaling"}) {
    EXPECT_TRUE(says(words("[x](" + std::string(address) + ")"), "<a href=\"scaling.html\">x</a>"))
        << address;
  }
  // Alone, a page has no other labs beside it.
  EXPECT_TRUE(says(words("[x](../02-scaling/README.md)", false),
                   "<p>x (<code>coterie/course/labs/02-scaling/README.md</code>)</p>"));
  EXPECT_TRUE(says(words("see [x](../../../../docs/a.md#part)."),
                   "<p>see x (<code>docs/a.md</code>).</p>"));
  EXPECT_TRUE(says(words("[solutions.md](./solutions.md)"), "<p>solutions.md</p>"));
  EXPECT_TRUE(
      says(words("[x](#why) [y](javascript:alert(1)) ![picture](a.png)"), "<p>x y picture</p>"));
}

std::string summary_of(const std::vector<Row>& rows) {
  Outcome outcome;
  outcome.rows = rows;
  return claims_html({}, outcome);
}

TEST(Rows, TellVerdictAndTheory) {
  Row row = simulated("delivered", Share{990, 1000}, 0.992, "somebody, section 2");
  std::string html = rows_html({row});
  EXPECT_TRUE(says(html, "99.20"));
  EXPECT_TRUE(says(html, ">holds<"));
  EXPECT_FALSE(says(html, "Course text"));
  row.course = 100;
  EXPECT_TRUE(says(rows_html({row}), "100\u00a0%"));
  const std::vector<Row> rows = {row, counted("messages", 3, 4, "messages", ""),
                                 told("nodes", 3, 0, "", "")};
  EXPECT_TRUE(says(rows_html(rows), ">fails<"));
  EXPECT_TRUE(says(summary_of(rows), ">1 of 2 claims does not hold<"));
  EXPECT_FALSE(says(summary_of({rows[2]}), "claim"));
  EXPECT_EQ(rows_html({}), "");
}

TEST(Rows, ExamplesStandApartAndClaimNothing) {
  const std::vector<Row> rows = {counted("messages", 3, 3, "", ""),
                                 example(closed_form("by formula", 1.5, 1.5, 0.1, "s", "")),
                                 closed_form("another", 2.5, 2.5, 0.1, "s", "")};
  EXPECT_TRUE(says(summary_of(rows), ">2 claims checked, all hold<"));
  const std::string html = rows_html(rows);
  EXPECT_FALSE(says(html, "by formula"));
  EXPECT_TRUE(says(html, "<td class=\"none\" data-head=\"Measured\"></td>")) << "it was computed";
  EXPECT_TRUE(says(examples_html(rows), "by formula"));
  EXPECT_EQ(examples_html({rows[0]}), "");
}

TEST(Rows, AFittedCheckIsNeitherAClaimNorTheory) {
  const std::vector<Row> rows = {fitted(bounded("the wait", Row::Claim::at_most, 4, 5, "s", ""))};
  EXPECT_FALSE(says(summary_of(rows), "claim"));
  EXPECT_TRUE(says(rows_html(rows), "<caption>Checks fitted to measurements"));
  EXPECT_FALSE(says(rows_html(rows), "Theory") || says(rows_html(rows), "holds"));
}

TEST(Rows, WhatGoesOnFromARowElsewhereNamesItsSubject) {
  const std::vector<Row> rows = {counted("one dies: heard by", 1, 1, "", ""),
                                 counted("... by all", 3, 3, "", ""),
                                 example(counted("... by none", 0, 0, "", "")),
                                 example(counted("two die: heard by", 2, 2, "", "")),
                                 counted("the same, by all", 3, 3, "", ""),
                                 counted("... and again", 3, 3, "", "")};
  const auto names = [&](bool examples) {
    std::vector<std::string> found;
    for (const Row& row : rows_apart(rows, examples ? Row::Group::examples : Row::Group::claims))
      found.push_back(row.name);
    return found;
  };
  EXPECT_EQ(names(false),
            (std::vector<std::string>{"one dies: heard by", "... by all",
                                      "two die ... the same, by all", "... and again"}));
  EXPECT_EQ(names(true), (std::vector<std::string>{"one dies ... by none", "two die: heard by"}));
}

TEST(Readme, SolutionsLoseTheirTitle) {
  EXPECT_EQ(solutions_html("# 03 Replication: solutions\n\n1. One.\n",
                           {"coterie/course/labs/03-replication"}),
            "\n<ol>\n<li>One.</li>\n</ol>\n");
}

TEST(Rows, LongTablesAreCutAndThatIsSaid) {
  Table table{"many", {"a", "b"}, {}};
  table.lines.assign(table_lines_max, {"1.5 %", "word"});
  std::string html = table_html(table);
  EXPECT_TRUE(says(html, "<td class=\"number\">1.5 %</td><td>word</td>"));
  EXPECT_FALSE(says(html, "more lines"));
  table.lines.resize(table_lines_max + 3, {"2 %", "word"});
  html = table_html(table);
  EXPECT_TRUE(says(html, "3 more lines are not shown"));
  EXPECT_FALSE(says(html, "2 %"));
}

TEST(Value, StaysOnOneLine) {
  EXPECT_EQ(value_html(whole("rate", "", 5, 1, 9, "a second"), "5"), "5\u00a0a\u00a0second");
}

TEST(Guess, TheCoursesChoiceIsMarkedOrTold) {
  Question question{"Which?", "", {"one", "two"}, "two"};
  std::string html = guess_html({question}, {{"", "", 0}});
  EXPECT_TRUE(says(html,
                   "<span>two <small class=\"you\" hidden>you</small> <small "
                   "class=\"theirs\">course text</small></span>"));
  EXPECT_TRUE(
      says(html, "<label class=\"choice right\"><input type=\"radio\" name=\"q1\" value=\"0\">"));
  question.course = "three, sometimes";
  html = guess_html({question}, {{"", "", 0}});
  EXPECT_TRUE(says(html, "<dt>Course text</dt><dd>three, sometimes</dd>"));
  EXPECT_EQ(guess_html({}, {}), "");
}

PageRun run_to(double high) {
  PageRun run;
  picture::Plot plot;
  plot.curves = {{"measured", picture::Curve::Role::measured, {{1, 0}, {high, high}}}};
  run.outcome.plots = {plot};
  return run;
}

TEST(Axes, AreTheSameInAllRuns) {
  const auto plots = plots_alike({run_to(60), run_to(97)}, 0);
  for (const auto& of_run : plots) {
    EXPECT_EQ(of_run[0].y.low, 0);
    EXPECT_EQ(of_run[0].y.high, 100);
    EXPECT_EQ(of_run[0].x.high, plots[0][0].x.high);
  }
}

TEST(Axes, AreItsOwnWhereTheFirstRunWouldBeFlat) {
  const std::vector<PageRun> runs = {run_to(4), run_to(97)};
  EXPECT_FALSE(plots_alike(runs, 0)[0][0].x.high.has_value());
  EXPECT_FALSE(plots_alike(runs, 0)[0][0].y.high.has_value());
  EXPECT_FALSE(plots_alike(runs, 0)[1][0].y.high.has_value());
  EXPECT_TRUE(plots_alike(runs, 1)[0][0].y.high.has_value());
}

TEST(Axes, WhatTheLabHasChosenStays) {
  std::vector<PageRun> runs = {run_to(60), run_to(97)};
  runs[1].outcome.plots[0].y.high = 200;
  const auto plots = plots_alike(runs, 0);
  EXPECT_EQ(plots[0][0].y.high, 100);
  EXPECT_EQ(plots[1][0].y.high, 200);
}

}  // namespace
}  // namespace coterie::lab
