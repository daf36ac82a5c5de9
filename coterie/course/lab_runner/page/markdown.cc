// See markdown.h.
#include "coterie/course/lab_runner/page/markdown.h"

#include <algorithm>
#include <cctype>
#include <vector>

#include <fmt/format.h>
#include <md4c-html.h>

#include "coterie/base/assert.h"
#include "coterie/base/text/written_text.h"
#include "coterie/course/lab_runner/number_text.h"

namespace coterie::lab {

namespace {

constexpr size_t nowhere = std::string_view::npos;

std::string plain_html(std::string_view markdown) {
  const auto append = [](const MD_CHAR* text, MD_SIZE size, void* out) {
    static_cast<std::string*>(out)->append(text, size);
  };
  std::string html;
  constexpr unsigned flags = MD_FLAG_TABLES | MD_FLAG_STRIKETHROUGH | MD_FLAG_NOHTML;
  const int failed =
      md_html(markdown.data(), static_cast<MD_SIZE>(markdown.size()), append, &html, flags, 0);
  COTERIE_ASSERT(failed == 0);
  return html;
}

// "labs/12-locks/../glossary.md" -> "labs", "glossary.md"
std::vector<std::string_view> names_in(std::string_view path) {
  std::vector<std::string_view> names;
  for (const std::string_view name : split_at(path, '/')) {
    if (name == "..") {
      if (!names.empty()) names.pop_back();
    } else if (!name.empty() && name != ".") {
      names.push_back(name);
    }
  }
  return names;
}

// Without all that stands from an `open` to the next `close`.
std::string without(std::string_view html, char open, char close) {
  std::string text;
  bool within = false;
  for (const char c : html) {
    if (!within && c != open) text += c;
    within = within ? c != close : c == open;
  }
  return text;
}

// Lower case, hyphens for spaces, no other punctuation.
std::string id_of(std::string_view heading_html) {
  std::string id;
  for (const char c : in_lower_case(without(without(heading_html, '<', '>'), '&', ';'))) {
    const auto byte = static_cast<unsigned char>(c);
    if (std::isalnum(byte) != 0 || byte >= 0x80 || c == '_' || c == '-') id += c;
    if (c == ' ') id += '-';
  }
  return id;
}

// Walks over the tags that md4c writes: of its own making are all that begin with `<`.
class Rewriter {
 public:
  // A lab's page keeps its state in the fragment of its address, so no link leads to its headings.
  enum class Headings : bool { plain, with_ids };

  Rewriter(std::string_view html, const MarkdownPlace& place, Headings headings)
      : rest_(html), place_(place), with_ids_(headings == Headings::with_ids) {}

  std::string run() {
    for (size_t at = rest_.find('<'); at != nowhere; at = rest_.find('<')) {
      out_ += rest_.substr(0, at);
      const std::string_view tag = rest_.substr(at, rest_.find('>', at) + 1 - at);
      rest_.remove_prefix(at + tag.size());
      if (!take_answer(tag) && !take_table(tag)) take(tag);
    }
    return out_.append(rest_).append(in_answer_ ? "</details>" : "");
  }

 private:
  // The value of an attribute, as HTML.
  static std::string_view attribute(std::string_view tag, std::string_view name) {
    const size_t start = tag.find(name);
    if (start == nowhere) return "";
    const std::string_view value = tag.substr(start + name.size());
    return value.substr(0, value.find('"'));
  }

  std::string_view up_to(std::string_view end) const { return rest_.substr(0, rest_.find(end)); }
  bool exported(std::string_view path) const {
    return place_.exported != nullptr && place_.exported->contains(path);
  }
  std::string path_of(std::string_view address) const {
    const std::string path = fmt::format("{}/{}", place_.folder, address);
    return fmt::format("{}", fmt::join(names_in(path), "/"));
  }

  bool take_answer(std::string_view tag) {
    const std::string_view expected =
        in_answer_ ? "&lt;/details&gt;</p>"
                   : "&lt;details&gt;&lt;summary&gt;Answer&lt;/summary&gt;</p>";
    if (tag != "<p>" || !rest_.starts_with(expected)) return false;
    rest_.remove_prefix(expected.size());
    out_ += in_answer_ ? "</details>" : "<details class=\"answer\"><summary>Answer</summary>";
    in_answer_ = !in_answer_;
    return true;
  }

  // Each cell gets the name of its column: on a phone they stand one below the other.
  bool take_table(std::string_view tag) {
    if (tag == "<tr>") column_ = 0;
    if (tag == "<th>" || tag.starts_with("<th "))
      columns_.push_back(without(up_to("</th>"), '<', '>'));
    if (tag == "<table>") {
      columns_.clear();
      out_ += "<div class=\"scrolled\" tabindex=\"0\"><table>";
    } else if (tag == "</table>") {
      out_ += "</table></div>";
    } else if (tag.starts_with("<td") && column_ < columns_.size()) {
      out_ += fmt::format("<td data-head=\"{}\"{}", columns_[column_++], tag.substr(3));
    } else {
      return false;
    }
    return true;
  }

  void take(std::string_view tag) {
    if (tag.starts_with("<img ")) {
      const std::string path = path_of(attribute(tag, " src=\""));
      const bool drawn = path.ends_with(".svg") && exported(path);
      out_ += drawn ? place_.exported->at(path) : attribute(tag, " alt=\"");
    } else if (tag.starts_with("<a ")) {
      open_link(attribute(tag, " href=\""));
    } else if (tag == "</a>") {
      out_ += link_end_;
    } else if (tag == "<pre>") {
      out_ += "<pre tabindex=\"0\">";  // to be scrolled by keys
    } else if (with_ids_ && tag.starts_with("<h") && !tag.starts_with("<hr")) {
      std::string id = id_of(up_to("</h"));
      if (const size_t earlier = ids_[id]++; earlier > 0) id += fmt::format("-{}", earlier);
      out_ += fmt::format("{} id=\"{}\">", tag.substr(0, 3), id);
    } else {
      out_ += tag;
    }
  }

  void link_to(std::string_view address, std::string_view attributes = "") {
    out_ += fmt::format("<a{} href=\"{}\">", attributes, address);
    link_end_ = "</a>";
  }

  void open_link(std::string_view address) {
    link_end_.clear();
    if (address.starts_with("https://") || address.starts_with("http://"))
      return link_to(address, " rel=\"noopener noreferrer\"");
    if (address.starts_with("#") && with_ids_) return link_to(address);
    if (address.starts_with("#") || address.find(':') != nowhere) return;
    const size_t hash = std::min(address.find('#'), address.size());
    const std::string path = path_of(address.substr(0, hash));
    const std::string page = path.ends_with(".md") ? path : path + "/README.md";
    if (exported(page))
      return link_to(page_address(page).append(is_in_lab_page(page) ? "" : address.substr(hash)));
    // The text of the link may name the file already.
    const std::string_view file = std::string_view(path).substr(path.rfind('/') + 1);
    if (up_to("</a>").find(file) == nowhere) link_end_ = " (<code>" + path + "</code>)";
  }

  std::string_view rest_;
  const MarkdownPlace& place_;
  bool with_ids_;
  std::string out_;
  std::string link_end_;  // of the link that is open
  bool in_answer_ = false;
  std::vector<std::string> columns_;  // of the table that is open
  size_t column_ = 0;
  std::map<std::string, size_t> ids_;  // how often each was used
};

std::string part_of_lab_page(std::string_view html, const MarkdownPlace& place) {
  return Rewriter(html, place, Rewriter::Headings::plain).run();
}

// Addresses of pages leave out the folder of the course.
std::string_view within_course(std::string_view path) {
  constexpr std::string_view course = "coterie/course/";
  return path.starts_with(course) ? path.substr(course.size()) : path;
}

}  // namespace

bool is_in_lab_page(std::string_view path) {
  const std::vector<std::string_view> names = names_in(within_course(path));
  return names.size() == 3 && names[0] == "labs" &&
         (names[2] == "README.md" || names[2] == "solutions.md");
}

std::string page_address(std::string_view path) {
  COTERIE_ASSERT(path.ends_with(".md"));
  std::vector<std::string_view> names = names_in(within_course(path));
  names.back().remove_suffix(3);
  if (names.back() == "README" || is_in_lab_page(path)) names.pop_back();
  if (path.starts_with("coterie/course/labs/")) names.erase(names.begin());
  for (std::string_view& name : names) {
    const size_t digits = name.find_first_not_of("0123456789");
    if (digits != nowhere && name[digits] == '-') name.remove_prefix(digits + 1);
  }
  return names.empty() ? "index.html" : fmt::format("{}.html", fmt::join(names, "-"));
}

std::string markdown_html(std::string_view markdown, const MarkdownPlace& place) {
  return Rewriter(plain_html(markdown), place, Rewriter::Headings::with_ids).run();
}

std::string solutions_html(std::string_view solutions, const MarkdownPlace& place) {
  constexpr std::string_view title_end = "</h1>";
  const std::string html = plain_html(solutions);
  const size_t title = html.find(title_end);
  return part_of_lab_page(html.substr(title == nowhere ? 0 : title + title_end.size()), place);
}

ReadmeHtml readme_html(std::string_view readme, const MarkdownPlace& place) {
  const std::string html = plain_html(readme);
  const size_t why = html.find("<h2>Why");
  if (why == nowhere) return {};
  const size_t rest = std::min(html.find("<h2>", why + 1), html.size());
  return {part_of_lab_page(html.substr(why, rest - why), place),
          part_of_lab_page(html.substr(rest), place)};
}

}  // namespace coterie::lab
