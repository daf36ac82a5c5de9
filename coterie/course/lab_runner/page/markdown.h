// Converts the Markdown of the course to HTML, for one flat folder of pages.
//
// Links to the web stay. Links to documents that are exported too lead to their pages; whatever
// else lies in the repository is named, for there is nothing to be opened. SVG images among the
// documents become part of the page. Raw HTML is text, except for the two paragraphs that fold an
// answer: `<details><summary>Answer</summary>` and `</details>`.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace coterie::lab {

// Markdown and SVG files by their path in the repository: "coterie/course/labs/12-locks/README.md".
using Documents = std::map<std::string_view, std::string_view>;

// The file of a document's page:
//   coterie/course/labs/README.md           index.html     coterie/course/labs/31-incident/case-study.md  incident-case-study.html
//   coterie/course/labs/12-locks/README.md  locks.html     coterie/course/exercises/01-echo/README.md     exercises-echo.html
// A lab's solutions.md is in the page of the lab. REQUIRES: `path` ends with ".md"
std::string page_address(std::string_view path);
bool is_in_lab_page(std::string_view path);  // a lab's README.md or solutions.md

struct MarkdownPlace {
  std::string folder;  // of the document: "coterie/course/labs/10-failure-detectors"
  const Documents* exported = nullptr;  // whose pages lie beside this one; null: it stands alone
};

// A whole document, or some of its sections. Headings get the ids that links to the Markdown use.
std::string markdown_html(std::string_view markdown, const MarkdownPlace& place);

// A lab's README.md from the heading "Why" on: what comes before it (the question, the prediction,
// the command, what one should see) the page itself is. Both empty: there is no such heading.
struct ReadmeHtml {
  std::string why, rest;
};
ReadmeHtml readme_html(std::string_view readme, const MarkdownPlace& place);

// All but the title of coterie/course/labs/NN-name/solutions.md.
std::string solutions_html(std::string_view solutions, const MarkdownPlace& place);

}  // namespace coterie::lab
