// The order of the labs, and the pages around theirs.
#include "coterie/course/lab_runner/page/course.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/course/lab_runner/test_lab.h"

namespace coterie::lab {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

std::string readme_with(const std::string& row) {
  return "# Labs\n## The labs\n### One\nAbout *one*.\n| lab |\n|---|\n"
         "| [first](01-first/README.md) | Why? | 45 | easy | |\n### Two\n" +
         row + "\n## Texts\n### No chapter\n";
}
const std::string readme = readme_with("| [sample](07-sample) | How? | 90 | hard | first |");

TEST(Syllabus, IsReadFromTheTablesOfItsSection) {
  const Syllabus syllabus = *parse_syllabus(readme);
  EXPECT_EQ(syllabus.before, "# Labs\n## The labs\n");
  EXPECT_EQ(syllabus.after, "## Texts\n### No chapter\n");
  ASSERT_EQ(syllabus.chapters.size(), 2u);
  EXPECT_EQ(syllabus.chapters[0].introduction, "About *one*.\n");
  const Lesson last = syllabus.lessons().back();
  EXPECT_EQ(last.lab + last.question + last.effort(), "sampleHow?90 minutes, hard");
  EXPECT_THAT(last.prerequisites, ElementsAre("first"));
}

TEST(Syllabus, AWrongRowIsRefusedWithItsLine) {
  const std::pair<const char*, const char*> rows[] = {
      {"| [a](a) | How? | 90 |", "five cells"},
      {"| [a](a) | How? | 1h | hard | |", "'1h' is no number"},
      {"| [a](a) | How? | 99999999999 | hard | |", "is no number"},
      {"| [first](a) | How? | 90 | hard | |", "first is listed twice"},
      {"| [a](a) | How? | 90 | hard | first, b |\n| [b](b) | So? | 5 | easy | |",
       "b must be listed above a"}};
  for (const auto& [row, reason] : rows) {
    const Result<Syllabus> syllabus = parse_syllabus(readme_with(row));
    ASSERT_FALSE(syllabus) << row;
    EXPECT_THAT(syllabus.error().message, AllOf(HasSubstr("line 9"), HasSubstr(reason)));
  }
}

TEST(Syllabus, IsFittedToTheLabsThatWereBuilt) {
  std::vector<Lab> labs(2, test_lab());
  labs[0].name = "unlisted";
  const Syllabus syllabus = fitted_to(*parse_syllabus(readme), labs);
  ASSERT_EQ(syllabus.lessons().size(), 2u);
  EXPECT_EQ(syllabus.chapters[0].title, "Two");
  EXPECT_TRUE(syllabus.lessons()[0].prerequisites.empty());
  EXPECT_EQ(syllabus.chapters[1].lessons[0].lab, "unlisted");
}

TEST(StartPage, HasChaptersMinutesPrerequisitesAndWhatFails) {
  Syllabus syllabus = *parse_syllabus(readme);
  syllabus.chapters[0].lessons[0].question = "<img>";
  const std::string page = start_page(
      syllabus,
      {{"first", {"<img>", "1", ""}}, {"sample", {"", "7", "1 of 2 claims does not hold"}}}, {});
  EXPECT_THAT(page, AllOf(HasSubstr("About <em>one</em>"), HasSubstr("href=\"sample.html\">How?"),
                          HasSubstr("90 minutes, hard; after <a href=\"first.html\">first</a>"),
                          HasSubstr("1 of 2 claims does not hold"), Not(HasSubstr("<img"))));
}

TEST(StartPage, ShowsTheNumberOfALabButNotTheCurveToBeGuessed) {
  const CourseEntry entry = course_entry(run_for_page(test_lab(), standard_setup(test_lab())));
  EXPECT_THAT(start_page(*parse_syllabus(readme), {{"first", entry}, {"sample", entry}}, {}),
              AllOf(HasSubstr("Lab 7 \u00b7 <b>sample</b>"), Not(HasSubstr("<svg"))));
}

TEST(Documents, HaveTheirAddressesInOneFolder) {
  EXPECT_EQ(page_address("coterie/course/labs/README.md"), "index.html");
  EXPECT_EQ(page_address("coterie/course/labs/glossary.md"), "glossary.html");
  EXPECT_EQ(page_address("coterie/course/labs/01-day-one/README.md"), "day-one.html");
  EXPECT_EQ(page_address("coterie/course/labs/01-day-one/solutions.md"), "day-one.html");
  EXPECT_EQ(page_address("coterie/course/labs/31-incident/case-study.md"),
            "incident-case-study.html");
  EXPECT_EQ(page_address("coterie/course/exercises/README.md"), "exercises.html");
  EXPECT_EQ(page_address("coterie/course/exercises/01-echo/README.md"), "exercises-echo.html");
  EXPECT_EQ(page_address("docs/course/consistency-models.md"),
            "docs-course-consistency-models.html");
}

std::string html(std::string_view markdown) {
  const Documents documents{{"coterie/course/labs/b.md", ""},
                            {"coterie/course/labs/b.svg", "<svg/>"}};
  return markdown_html(markdown, {"coterie/course/labs", &documents});
}

TEST(Documents, LinksLeadToHeadings) {
  EXPECT_THAT(html("## It's \"`So`\"\n## Its so"),
              AllOf(HasSubstr("<h2 id=\"its-so\">"), HasSubstr("<h2 id=\"its-so-1\">")));
  EXPECT_EQ(html("[x](b.md#y) [z](#w) [c](c.md)"),
            "<p><a href=\"b.html#y\">x</a> <a href=\"#w\">z</a> c "
            "(<code>coterie/course/labs/c.md</code>)</p>\n");
}

TEST(Documents, HaveDiagramsFoldedAnswersAndNoOtherMarkup) {
  EXPECT_EQ(html("![x](b.svg) ![y](c.svg) ![z](b.md)"), "<p><svg/> y z</p>\n");
  EXPECT_EQ(html("<details><summary>Answer</summary>\n\nSo.\n\n</details>"),
            "<details class=\"answer\"><summary>Answer</summary>\n<p>So.</p>\n</details>\n");
  EXPECT_THAT(html("</details>\n\n<details open>"), Not(HasSubstr("details>")));
  EXPECT_THAT(html("| `a` | \"b |\n|---|---|\n| 1 | 2 |"),
              HasSubstr("<td data-head=\"a\">1</td>\n<td data-head=\"&quot;b\">2</td>"));
}

}  // namespace
}  // namespace coterie::lab
