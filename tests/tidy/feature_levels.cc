// Finds code that knows by itself which level has a feature. See rules.h.
#include <regex>

#include "tests/tidy/rules.h"

namespace coterie::tidy {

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
