// The texts of the course agree with the labs. Built only when all labs are.
#include "coterie/course/labs/documents.h"

#include <set>

#include <gtest/gtest.h>

#include "coterie/course/labs/all.h"

namespace coterie::labs {
namespace {

TEST(CourseDocuments, TheSyllabusHasEveryLabWithItsQuestionAfterItsPrerequisites) {
  const Result<lab::Syllabus> listed = lab::parse_syllabus(documents().at(lab::syllabus_path));
  ASSERT_TRUE(listed) << listed.error().message;
  std::map<std::string, std::string> questions;
  for (const lab::Lesson& lesson : listed->lessons()) questions[lesson.lab] = lesson.question;
  EXPECT_EQ(questions.size(), all().size());
  for (const lab::Lab& lab : all())
    EXPECT_EQ(questions[lab.name], lab.question) << lab.name << " in " << lab::syllabus_path;
}

TEST(CourseDocuments, EveryLabHasATermASymptomAndAMisconception) {
  for (const char* path : {"coterie/course/labs/glossary.md", "coterie/course/labs/troubles.md",
                           "coterie/course/labs/teaching.md"}) {
    for (const lab::Lab& lab : all()) {
      const std::string link = "(" + lab.folder + "/README.md)";
      EXPECT_NE(documents().at(path).find(link), std::string::npos) << path << " lacks " << link;
    }
  }
}

TEST(CourseDocuments, NoTwoPagesHaveOneAddress) {
  std::set<std::string> addresses;
  for (const lab::Lab& lab : all()) addresses.insert(lab.name + ".html");
  for (const auto& [path, text] : documents()) {
    if (!path.ends_with(".md") || lab::is_in_lab_page(path)) continue;
    EXPECT_TRUE(addresses.insert(lab::page_address(path)).second) << path;
  }
}

}  // namespace
}  // namespace coterie::labs
