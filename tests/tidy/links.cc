// Links between pages, and pages that other text names. See rules.h.
#include <cctype>
#include <set>

#include <fmt/format.h>

#include "tests/tidy/rules.h"

namespace coterie::tidy {

namespace {

bool is_page(std::string_view path) { return path.ends_with(".md"); }

// The name that a heading has in an address: lower case, hyphens for spaces, no other punctuation.
std::string anchor_of(std::string_view heading) {
  std::string anchor;
  for (const char c : heading.substr(heading.find_first_not_of("# "))) {
    const auto byte = static_cast<unsigned char>(c);
    if (std::isalnum(byte) != 0 || byte >= 0x80 || c == '_' || c == '-') {
      anchor += static_cast<char>(std::tolower(byte));
    } else if (c == ' ') {
      anchor += '-';
    }
  }
  return anchor;
}

// Calls `visit` with each line that is not within a block of code.
template <typename Visit>
void each_line(const SourceFile& page, Visit visit) {
  bool code = false;
  for (size_t i = 0; i < page.lines.size(); ++i) {
    if (page.lines[i].starts_with("```")) code = !code;
    if (!code) visit(page.lines[i], i + 1);
  }
}

// "docs/formats" and "../reference/limits.md" -> "docs/reference/limits.md"
std::string joined(std::string_view folder, std::string_view link) {
  std::string path = (std::filesystem::path(folder) / link).lexically_normal().generic_string();
  while (path.ends_with('/')) path.pop_back();
  return path;
}

// The targets of [words](target) in a line.
std::vector<std::string> links_in(std::string_view line) {
  std::vector<std::string> links;
  for (size_t at = line.find("]("); at != std::string_view::npos; at = line.find("](", at + 1)) {
    const size_t end = line.find(')', at);
    if (end != std::string_view::npos) links.emplace_back(line.substr(at + 2, end - at - 2));
  }
  return links;
}

// The pages below docs/ that a line of other text names: "see docs/reference/limits.md".
std::vector<std::string> pages_named_in(std::string_view line) {
  std::vector<std::string> pages;
  for (size_t at = line.find("docs/"); at != std::string_view::npos;
       at = line.find("docs/", at + 1)) {
    size_t end = at;
    while (end < line.size() &&
           (std::isalnum(static_cast<unsigned char>(line[end])) != 0 ||
            std::string_view("/_-.").find(line[end]) != std::string_view::npos))
      ++end;
    std::string_view name = line.substr(at, end - at);
    while (name.ends_with('.')) name.remove_suffix(1);
    if (is_page(name)) pages.emplace_back(name);
  }
  return pages;
}

}  // namespace

std::vector<Finding> check_links(const std::vector<SourceFile>& tree, const FileExists& exists) {
  std::set<std::string> anchors;
  for (const SourceFile& page : tree) {
    if (!is_page(page.path)) continue;
    each_line(page, [&](const std::string& line, size_t) {
      if (line.starts_with("#")) anchors.insert(page.path + "#" + anchor_of(line));
    });
  }
  std::vector<Finding> findings;
  for (const SourceFile& file : tree) {
    if (!is_page(file.path)) {
      if (file.path.ends_with("_test.cc")) continue;  // these make up pages of their own
      for (size_t i = 0; i < file.lines.size(); ++i) {
        for (const std::string& page : pages_named_in(file.lines[i])) {
          if (!exists(page)) findings.push_back({file.path, i + 1, "there is no " + page});
        }
      }
      continue;
    }
    const std::string folder = std::filesystem::path(file.path).parent_path().generic_string();
    each_line(file, [&](const std::string& line, size_t number) {
      for (const std::string& link : links_in(line)) {
        if (link.find("://") != std::string::npos) continue;
        const size_t hash = std::min(link.find('#'), link.size());
        const std::string target = hash == 0 ? file.path : joined(folder, link.substr(0, hash));
        if (!exists(target)) {
          findings.push_back({file.path, number, "there is no " + target});
        } else if (hash < link.size() && is_page(target) &&
                   !anchors.contains(target + link.substr(hash))) {
          findings.push_back(
              {file.path, number, fmt::format("{} has no heading {}", target, link.substr(hash))});
        }
      }
    });
  }
  return findings;
}

}  // namespace coterie::tidy
