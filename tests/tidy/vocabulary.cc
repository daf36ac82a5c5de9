// Finds words for which the project has a better one: docs/reference/glossary.md. See rules.h.

#include <fmt/format.h>

#include "coterie/base/text/written_text.h"
#include "tests/tidy/rules.h"

namespace coterie::tidy {

namespace {

struct OldWord {
  std::string_view word;  // lower case
  std::string_view instead;
};

constexpr OldWord old_words[] = {
    {"ruling", "result of a check"},
    {"conviction", "violation"},
    {"convict", "report a violation"},
    {"convicts", "reports a violation"},
    {"convicted", "reported"},
    {"founding", "bootstrap"},
    {"intake", "proposal queue"},
    {"newcomer", "new member, or new connection"},
    {"newcomers", "new members, or new connections"},
    {"coterie_reached", "COTERIE_COVERAGE_MARK"},
};

// What is written once and read for ever, and this list.
bool is_kept(std::string_view path) {
  return path.starts_with("tests/released/") || path.starts_with("tests/tidy/") ||
         path.ends_with(".jsonl");
}

}  // namespace

std::vector<Finding> check_vocabulary(const std::vector<SourceFile>& tree) {
  std::vector<Finding> findings;
  for (const SourceFile& file : tree) {
    if (is_kept(file.path)) continue;
    for (size_t i = 0; i < file.lines.size(); ++i) {
      const std::string line = in_lower_case(file.lines[i]);
      for (const OldWord& old : old_words) {
        if (find_word(line, old.word) == std::string::npos) continue;
        findings.push_back(
            {file.path, i + 1,
             fmt::format("'{}' is called '{}' in this project", old.word, old.instead)});
      }
    }
  }
  return findings;
}

}  // namespace coterie::tidy
