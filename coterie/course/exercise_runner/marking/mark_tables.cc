// The marks of a class as CSV and as HTML. See mark.h.
#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"
#include "coterie/course/exercise_runner/marking/mark.h"

namespace coterie::exercise {

namespace {

constexpr size_t cell_bytes_max = 2'000;

constexpr std::string_view page_head = R"(<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>Marks</title>
<style>
:root { color-scheme: light dark; font: 16px/1.5 system-ui, sans-serif }
body { max-width: 62rem; margin: 0 auto; padding: 1rem }
h2 { font-size: 1.1rem; margin: 2rem 0 0 }
h2, p, li { overflow-wrap: anywhere }
div, pre { overflow-x: auto }
pre { font-size: .8rem; padding: .75rem; background: #8881 }
table { border-collapse: collapse }
th, td { padding: .4rem .7rem; border-bottom: 1px solid #8886; text-align: left; vertical-align: top }
td { white-space: nowrap }
td a { display: block; font-size: .85rem }
.accepted { background: #2a52 }
.refused { background: #e432 }
.undecided { background: #eb03 }
@media print { pre { font-size: 7pt; white-space: pre-wrap } section { break-inside: avoid } }
</style>
<h1>Marks</h1>
)";

// A spreadsheet computes a cell that begins with one of these signs, unless an apostrophe leads.
std::string cell(std::string_view bytes) {
  const std::string text = readable(bytes, cell_bytes_max);
  std::string quoted = without_blanks(text).find_first_of("=+-@") == 0 ? "\"'" : "\"";
  for (const char c : text) quoted.append(c == '"' ? 2 : 1, c);
  return quoted + "\"";
}

std::string shown(std::string_view bytes) { return html_escaped(readable(bytes, cell_bytes_max)); }

bool has_section(const Mark& mark) { return !mark.details.empty() || !mark.remarks.empty(); }

std::string table_cell(const Mark& mark, size_t index, uint64_t seeds) {
  std::string text = fmt::format("<td class=\"{0}\">{0}", mark.verdict);
  if (!mark.file.empty()) text += fmt::format(" {}/{}", mark.passed, seeds);
  if (has_section(mark)) {
    const char* remarks = mark.remarks.empty() ? "" : mark.rule.empty() ? "remarks" : ", remarks";
    text += fmt::format("<a href=\"#mark-{}\">{}{}</a>", index, mark.rule, remarks);
  }
  return text;
}

std::string section(const Mark& mark, size_t index) {
  std::string text = fmt::format("<section id=\"mark-{}\"><h2>{}, {}: {}</h2>\n<ul>", index,
                                 shown(mark.student), mark.exercise, mark.verdict);
  if (!mark.file.empty()) text += fmt::format("<li><code>{}</code>", shown(mark.file));
  for (const std::string& remark : mark.remarks) text += "<li>" + shown(remark);
  text += "</ul>\n";
  if (!mark.details.empty())
    text += fmt::format("<pre tabindex=\"0\">{}</pre>", html_escaped(mark.details));
  return text + "</section>\n";
}

}  // namespace

std::string marks_csv(const Marks& marks) {
  std::string text = "\xEF\xBB\xBFstudent,exercise,verdict,passed,seeds,rule,why,file,remarks\r\n";
  for (const Mark& mark : marks.marks) {
    text += fmt::format("{},{},{},{},{},{},{},{},{}\r\n", cell(mark.student), mark.exercise,
                        mark.verdict, mark.passed, marks.seeds.count, mark.rule, cell(mark.why),
                        cell(mark.file), cell(fmt::format("{}", fmt::join(mark.remarks, "; "))));
  }
  return text;
}

std::string marks_html(const Marks& marks) {
  std::string table = "<tr><th scope=\"col\">student", sections;
  for (const std::string& exercise : marks.exercises) table += "<th scope=\"col\">" + exercise;
  table += "<th scope=\"col\">accepted\n";
  const size_t columns = marks.exercises.size();
  for (size_t row = 0; row < marks.marks.size(); row += columns) {
    table += "<tr><th scope=\"row\">" + shown(marks.marks[row].student);
    size_t accepted = 0;
    for (size_t i = row; i < row + columns; ++i) {
      const Mark& mark = marks.marks[i];
      accepted += mark.verdict == "accepted";
      table += table_cell(mark, i, marks.seeds.count);
      if (has_section(mark)) sections += section(mark, i);
    }
    table += fmt::format("<td>{} of {}\n", accepted, columns);
  }
  return fmt::format(
      "{}<p>Seeds {} to {}. A program is accepted when it passes all of them.</p>\n<div "
      "tabindex=\"0\"><table>\n{}</table></div>\n{}</html>\n",
      page_head, marks.seeds.first, marks.seeds.first + marks.seeds.count - 1, table, sections);
}

}  // namespace coterie::exercise
