// Any text as coterie/course/labs/README.md: it is refused or has its prerequisites first, and as a page it brings
// no script.
#include <set>
#include <string>

#include "coterie/base/assert.h"
#include "coterie/course/lab_runner/page/markdown.h"
#include "coterie/course/lab_runner/page/syllabus.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie::lab;
  const std::string text =
      "## The labs\n### One\n" + std::string(reinterpret_cast<const char*>(data), size);
  const Documents documents{{syllabus_path, text}};
  COTERIE_ASSERT(markdown_html(text, {"coterie/course/labs", &documents}).find("<script") ==
                 std::string::npos);
  const auto syllabus = parse_syllabus(text);
  if (!syllabus) return 0;
  std::set<std::string> above;
  for (const Lesson& lesson : syllabus->lessons()) {
    for (const std::string& needed : lesson.prerequisites) COTERIE_ASSERT(above.contains(needed));
    const bool first = above.insert(lesson.lab).second;
    COTERIE_ASSERT(first && lesson.minutes > 0);
  }
  return 0;
}
