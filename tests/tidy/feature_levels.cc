// Finds code that knows by itself which level has a feature. See rules.h.
#include <algorithm>
#include <regex>

#include "tests/tidy/rules.h"

namespace coterie::tidy {

namespace {

bool may_replay(const std::string& path) {
  constexpr std::string_view folders[] = {"coterie/server/state/", "coterie/server/script/",
                                          "coterie/server/node/tiering/", "coterie/operate/backup/",
                                          "coterie/tools/trial/checks/"};
  return std::ranges::any_of(folders, [&](std::string_view one) { return path.starts_with(one); });
}

}  // namespace

std::vector<Finding> check_feature_levels(const std::vector<SourceFile>& tree) {
  const std::string level =
      R"(\b(feature_level_?|level_of_next_write|of_proposals|in_force)\b(\(\))?)";
  const std::string compared = R"(\s+([<>]=?|[=!]=)\s+)";
  // 0 is not a level: it means that none is known.
  const std::regex bare(level + compared + R"([1-9]|\b[1-9]\d*)" + compared + R"([\w.>()-]*)" +
                        level + "|" + compared + R"(first_level_of\(|\bfeature_level_of_\w+ =)");
  const std::set<std::string> tests = test_code(tree);
  std::vector<Finding> findings;
  for (const SourceFile& file : tree) {
    if (tests.contains(file.path) || file.path == "coterie/base/features.h") continue;
    for (size_t i = 0; i < file.code.size(); ++i) {
      if (find_word(file.code[i], "Old") != std::string_view::npos && !may_replay(file.path))
        findings.push_back({file.path, i + 1, "peers and served data have all old features"});
      // A comparison may continue on the next line.
      const std::string code =
          file.code[i] + " " + (i + 1 < file.code.size() ? file.code[i + 1] : "");
      std::smatch match;
      if (code.find("level") == std::string::npos || !std::regex_search(code, match, bare) ||
          match.position() >= std::ssize(file.code[i]))
        continue;
      findings.push_back(
          {file.path, i + 1,
           "name the feature in coterie/base/features.h, and use has() or level_has()"});
    }
  }
  return findings;
}

}  // namespace coterie::tidy
