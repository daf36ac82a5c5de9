// See course.h.
#include "coterie/course/lab_runner/page/course.h"

#include <vector>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/course/lab_runner/page/frame.h"
#include "coterie/course/lab_runner/page/rows.h"
#include "coterie/course/lab_runner/page/run.h"
#include "coterie/course/lab_runner/verdict.h"

namespace coterie::lab {

namespace {

// No plot: the lab asks the reader to guess its curve.
std::string card_html(const Lesson& lesson, const CourseEntry& entry) {
  return fmt::format(
      "<li><p class=\"name\">Lab {0} \u00b7 <b>{1}</b></p>\n"
      "<h4><a href=\"{1}.html\">{2}</a></h4>\n<p class=\"topics\">{3}</p>\n"
      "<p class=\"effort\">{4}</p>{5}</li>\n",
      html_text(entry.number), html_text(lesson.lab), html_text(lesson.question),
      html_text(entry.summary), lesson_html(lesson),
      entry.failures.empty() ? "" : "<p class=\"bad\">" + entry.failures + "</p>");
}

// "4 labs, 3 h 30 min"
std::string extent_of(const Chapter& chapter) {
  uint64_t minutes = 0;
  for (const Lesson& lesson : chapter.lessons) minutes += lesson.minutes;
  const size_t labs = chapter.lessons.size();
  std::string text = fmt::format("{} lab{}{}", labs, labs == 1 ? "" : "s", minutes > 0 ? "," : "");
  if (minutes >= 60) text += fmt::format(" {} h", minutes / 60);
  if (minutes % 60 > 0) text += fmt::format(" {} min", minutes % 60);
  return text;
}

std::string contents_html(const std::vector<Chapter>& chapters) {
  std::string out = "<nav class=\"chapters\" aria-label=\"Chapters\"><ol>\n";
  for (size_t i = 0; i < chapters.size(); ++i) {
    out += fmt::format("<li><a href=\"#chapter-{}\">{}</a> <small>{}</small></li>\n", i + 1,
                       html_text(chapters[i].title), extent_of(chapters[i]));
  }
  return out + "</ol></nav>\n";
}

std::string words_html(std::string_view markdown, const MarkdownPlace& place) {
  return "<div class=\"words document\">\n" + markdown_html(markdown, place) + "</div>\n";
}

std::string_view title_of(std::string_view markdown) {
  return markdown.starts_with("# ") ? markdown.substr(2, markdown.find('\n') - 2) : "Coterie";
}

constexpr const char* document_end = "</main>\n</body>\n</html>\n";

}  // namespace

std::string lesson_html(const Lesson& lesson) {
  std::string out = html_text(lesson.effort());
  for (size_t i = 0; i < lesson.prerequisites.size(); ++i) {
    out += fmt::format("{0}<a href=\"{1}.html\">{1}</a>", i == 0 ? "; after " : ", ",
                       html_text(lesson.prerequisites[i]));
  }
  return out;
}

std::string course_links(const Documents& documents) {
  std::string out = "<a href=\"index.html\">All labs</a>";
  if (documents.contains("coterie/course/labs/glossary.md"))
    out += "<a href=\"glossary.html\">Glossary</a>";
  return out;
}

CourseEntry course_entry(const PageInput& input) {
  COTERIE_ASSERT(input.standard < input.runs.size());
  const Outcome& outcome = input.runs[input.standard].outcome;
  return {input.lab.summary, number_of(input.lab), failures_text(outcome.rows)};
}

std::string start_page(const Syllabus& syllabus, const std::map<std::string, CourseEntry>& entries,
                       const Documents& documents) {
  const MarkdownPlace place{"coterie/course/labs", &documents};
  std::string out = page_head({title_of(syllabus.before)}) + "<main class=\"start\">\n";
  out += words_html(syllabus.before, place) + contents_html(syllabus.chapters);
  size_t number = 0;
  for (const Chapter& chapter : syllabus.chapters) {
    out += fmt::format(
        "<section class=\"chapter\" id=\"chapter-{0}\">\n<h3>{0}. {1}</h3>\n{2}<ol "
        "class=\"cards\">\n",
        ++number, html_text(chapter.title), markdown_html(chapter.introduction, place));
    for (const Lesson& lesson : chapter.lessons) out += card_html(lesson, entries.at(lesson.lab));
    out += "</ol>\n</section>\n";
  }
  return out + words_html(syllabus.after, place) + document_end;
}

std::string document_page(std::string_view path, const Documents& documents) {
  const std::string_view markdown = documents.at(path);
  const MarkdownPlace place{std::string(path.substr(0, path.rfind('/'))), &documents};
  return page_head({title_of(markdown)}) + "<nav class=\"where\" aria-label=\"Course\">" +
         course_links(documents) + "</nav>\n<main>\n" + words_html(markdown, place) + document_end;
}

}  // namespace coterie::lab
