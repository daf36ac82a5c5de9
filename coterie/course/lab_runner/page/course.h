// The pages around those of the labs: the start page, and one for each further document (glossary,
// case studies, exercises). Like a lab's they load nothing, and they need no scripts.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "coterie/course/lab_runner/page/markdown.h"
#include "coterie/course/lab_runner/page/page.h"
#include "coterie/course/lab_runner/page/syllabus.h"

namespace coterie::lab {

// What the start page shows of a lab's run. It keeps nothing of the input.
struct CourseEntry {
  std::string summary;
  std::string number;    // of its folder
  std::string failures;  // empty: every row is ok
};
CourseEntry course_entry(const PageInput& input);

// coterie/course/labs/README.md, with a card for each lesson. REQUIRES: each has an entry under its lab's name.
std::string start_page(const Syllabus& syllabus, const std::map<std::string, CourseEntry>& entries,
                       const Documents& documents);

// REQUIRES: `path` is a Markdown file among the documents.
std::string document_page(std::string_view path, const Documents& documents);

// "60 minutes, medium; after clocks, cap", with links.
std::string lesson_html(const Lesson& lesson);

// The links at the top of a page: to the start page, and to the glossary if there is one.
std::string course_links(const Documents& documents);

}  // namespace coterie::lab
