// See rules.h.
#include <algorithm>
#include <map>
#include <regex>
#include <string>

#include <fmt/format.h>

#include "tests/tidy/rules.h"

namespace coterie::tidy {

namespace {

bool may_be_united(const std::string& path) {
  constexpr std::string_view united[] = {"coterie/base/",        "coterie/server/",
                                         "coterie/client/",      "coterie/os/",
                                         "coterie/operate/",     "coterie/data/",
                                         "coterie/tools/",       "coterie/course/algorithms/",
                                         "coterie/course/labs/", "cli/"};
  constexpr std::string_view apart[] = {"coterie/tools/picture/plot/", "coterie/course/labs/01-",
                                        "coterie/course/labs/06-",     "coterie/course/labs/09-",
                                        "coterie/course/labs/14-",     "coterie/course/labs/19-",
                                        "coterie/course/labs/34-",     "cli/tools/check",
                                        "cli/tools/torture",           "cli/course/"};
  const auto holds_it = [&](std::string_view folder) { return path.starts_with(folder); };
  return path.ends_with(".cc") && !path.ends_with("_test.cc") && !path.ends_with("_fuzz.cc") &&
         std::ranges::any_of(united, holds_it) && std::ranges::none_of(apart, holds_it);
}

// The folder whose sources can share a unit with this one.
std::string library_folder(const std::string& path) {
  static const std::regex with_subfolders(
      "^(coterie/server/[a-z_]+|coterie/data/pipe|coterie/tools/(checker|trial)|cli/"
      "(transfer|tools)|cli)/");
  std::smatch match;
  return std::regex_search(path, match, with_subfolders) ? match.str()
                                                         : path.substr(0, path.rfind('/') + 1);
}

}  // namespace

std::vector<Finding> check_local_functions(const std::vector<SourceFile>& tree) {
  static const std::regex function(R"(^[A-Za-z\[][^=({]*[ *&](\w+)\()");
  std::map<std::string, std::string> first_in;  // folder and name -> path
  std::vector<Finding> findings;
  for (const SourceFile& file : tree) {
    if (!may_be_united(file.path)) continue;
    const std::string folder = library_folder(file.path);
    bool anonymous = false;
    for (size_t i = 0; i < file.lines.size(); ++i) {
      if (file.lines[i] == "namespace {") anonymous = true;
      if (file.lines[i] == "}  // namespace") anonymous = false;
      std::smatch match;
      if (!anonymous || !std::regex_search(file.code[i], match, function)) continue;
      const std::string& first = first_in.emplace(folder + match.str(1), file.path).first->second;
      if (first == file.path) continue;
      findings.push_back({file.path, i + 1,
                          fmt::format("{} has a function '{}' too, which a unity build may call "
                                      "instead: rename one",
                                      first, match.str(1))});
    }
  }
  return findings;
}

}  // namespace coterie::tidy
