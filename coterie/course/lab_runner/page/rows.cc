// See rows.h.
#include "coterie/course/lab_runner/page/rows.h"

#include <algorithm>
#include <cmath>
#include <string_view>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/verdict.h"

namespace coterie::lab {

namespace {

constexpr size_t text_bytes_max = 4'000;

// Number and unit stay together at the end of a line.
std::string whole(const std::string& amount) {
  std::string text = html_text(amount);
  const size_t space = text.rfind(' ');
  return space == std::string::npos ? text : text.replace(space, 1, "\u00a0");
}

// What is computed is theory's, not measured.
std::string measured_html(const Row& row) {
  if (row.kind == Row::Kind::closed_form) return "";
  std::string text = whole(measured_text(row));
  if (row.standard_error > 0) {
    text += " <i>\u00b1\u00a0" + number_text(row.standard_error, row.standard_error) + "</i>";
  }
  return text;
}

std::string predicted_html(const Row& row) {
  if (!row.predicted) return "";
  const std::string text = whole(predicted_text(row));
  if (row.kind == Row::Kind::closed_form)
    return whole(measured_text(row)) + " <i>known: " + text + "</i>";
  switch (row.claim) {
    case Row::Claim::at_most:
      return "at most " + text;
    case Row::Claim::at_least:
      return "at least " + text;
    case Row::Claim::near:
      // A tolerance for the last digits of a computation is no news.
      return row.tolerance > 1e-6 * std::fabs(*row.predicted)
                 ? text + " <i>\u00b1\u00a0" + number_text(row.tolerance, row.tolerance) + "</i>"
                 : text;
    case Row::Claim::equal:
    case Row::Claim::none:
      break;
  }
  return text;
}

std::string verdict_html(const Row& row) {
  if (row.claim == Row::Claim::none) return "";
  std::string apart;
  if (const auto z = row.z(); z && std::isfinite(*z)) {
    apart = fmt::format(" title=\"{:.1f} standard errors from the prediction\"", std::fabs(*z));
  }
  return row.ok()
             ? "<span class=\"good\"" + apart + (row.fitted ? ">passes</span>" : ">holds</span>")
             : "<span class=\"bad\"" + apart + ">fails</span>";
}

std::string_view kind_text(Row::Kind kind) {
  switch (kind) {
    case Row::Kind::closed_form:
      return "computed";
    case Row::Kind::real:
      return "on this machine";
    case Row::Kind::simulated:
      break;
  }
  return "";
}

std::string cell(std::string_view head, const std::string& content) {
  return fmt::format("<td{} data-head=\"{}\">{}</td>", content.empty() ? " class=\"none\"" : "",
                     head, content);
}

std::string row_html(const Row& row, std::string_view against, bool course) {
  std::string out = "<tr><th scope=\"row\">" + html_text(row.name);
  std::string source(kind_text(row.kind));
  if (!source.empty() && !row.reference.empty()) source += ": ";
  source += html_text(row.reference);
  if (!source.empty()) out += "<small>" + source + "</small>";
  out += "</th>" + cell("Measured", measured_html(row)) + cell(against, predicted_html(row));
  if (course) {
    out += cell("Course text", row.course ? whole(amount_text(*row.course, row.unit)) : "");
  }
  return out + cell("Verdict", verdict_html(row)) + "</tr>\n";
}

// `against` heads the column of the predictions.
std::string group_html(const std::vector<Row>& rows, std::string_view caption,
                       std::string_view against) {
  if (rows.empty()) return "";
  const bool course =
      std::any_of(rows.begin(), rows.end(), [](const Row& row) { return row.course.has_value(); });
  std::string out = "<table class=\"rows\">\n";
  if (!caption.empty()) out += fmt::format("<caption>{}</caption>\n", caption);
  out += fmt::format("<thead><tr><td></td><th scope=\"col\">Measured</th><th scope=\"col\">{}</th>",
                     against);
  if (course) out += "<th scope=\"col\">Course text</th>";
  out += "<th scope=\"col\">Verdict</th></tr></thead>\n<tbody>\n";
  for (const Row& row : rows) out += row_html(row, against, course);
  return out + "</tbody></table>\n";
}

// Columns of numbers are set flush right.
bool is_number(std::string_view text) {
  const size_t digit = text.find_first_of("0123456789");
  return digit != std::string_view::npos && digit <= 2 &&
         text.find_first_not_of("+-\u2212<>~ \u2248") == digit;
}

std::vector<std::string_view> alignment_of(const Table& table) {
  std::vector<std::string_view> columns(table.head.size());
  for (size_t i = 0; i < columns.size(); ++i) {
    const bool numbers = std::all_of(table.lines.begin(), table.lines.end(), [&](const auto& line) {
      return i >= line.size() || line[i].empty() || line[i] == "-" || is_number(line[i]);
    });
    columns[i] = numbers && !table.lines.empty() ? " class=\"number\"" : "";
  }
  return columns;
}

}  // namespace

std::string html_text(std::string_view text) {
  return html_escaped(readable(text, text_bytes_max));
}

std::string claims_html(const Setup& setup, const Outcome& outcome) {
  const auto summary = [](std::string_view look, const std::string& text) {
    return fmt::format("<summary><span class=\"{}\">{}</span></summary>\n", look, text);
  };
  if (!outcome.ok()) return summary("bad", failures_text(outcome.rows));
  if (is_break_unnoticed(setup, outcome)) return summary("bad", "The mistake went unnoticed");
  const size_t claims = claims_of(outcome.rows).made;
  if (claims == 0) return "<summary>The numbers</summary>\n";
  return summary("good", claims == 1 ? "The one claim holds"
                                     : fmt::format("{} claims checked, all hold", claims));
}

std::string rows_html(const std::vector<Row>& rows) {
  return group_html(rows_apart(rows, Row::Group::claims), "", "Theory") +
         group_html(rows_apart(rows, Row::Group::fitted), fitted_heading, "Expected");
}

std::string examples_html(const std::vector<Row>& rows) {
  Table table{examples_heading, {"", "here", "expected"}};
  const std::vector<Row> examples = rows_apart(rows, Row::Group::examples);
  const bool course = std::any_of(examples.begin(), examples.end(),
                                  [](const Row& row) { return row.course.has_value(); });
  if (course) table.head.emplace_back("course text");
  table.head.emplace_back("basis");
  for (const Row& row : examples) {
    table.lines.push_back(
        {row.name, measured_text(row) + (row.ok() ? "" : " (wrong)"), predicted_text(row)});
    if (course) table.lines.back().push_back(row.course ? amount_text(*row.course, row.unit) : "");
    table.lines.back().push_back(row.reference);
  }
  return table.lines.empty() ? "" : table_html(table);
}

std::string table_html(const Table& table) {
  const std::string title = html_text(table.title);
  const std::vector<std::string_view> columns = alignment_of(table);
  std::string out = fmt::format(
      "<div class=\"scrolled\" role=\"region\" tabindex=\"0\" "
      "aria-label=\"{}\">\n<table><caption>{}"
      "</caption>\n<thead><tr>",
      title, title);
  for (size_t i = 0; i < columns.size(); ++i) {
    out += fmt::format("<th scope=\"col\"{}>{}</th>", columns[i], html_text(table.head[i]));
  }
  out += "</tr></thead>\n<tbody>\n";
  const size_t shown = std::min(table.lines.size(), table_lines_max);
  for (size_t i = 0; i < shown; ++i) {
    out += "<tr>";
    for (size_t j = 0; j < columns.size() && j < table.lines[i].size(); ++j) {
      out += fmt::format("<td{}>{}</td>", columns[j], html_text(table.lines[i][j]));
    }
    out += "</tr>\n";
  }
  out += "</tbody></table></div>\n";
  if (shown < table.lines.size()) {
    out += fmt::format("<p class=\"note\">{} more lines are not shown.</p>\n",
                       table.lines.size() - shown);
  }
  return out;
}

}  // namespace coterie::lab
