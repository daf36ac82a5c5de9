// Finds code that decides by the name or the bare number of a command. See rules.h.
#include <regex>

#include "tests/tidy/rules.h"

namespace coterie::tidy {

std::vector<Finding> check_command_names(const std::vector<SourceFile>& tree) {
  const std::regex compared(
      R"(\b(command|subcommand|definition|inner|outer)(\(\))?(\.|->))"
      R"((name( [=!]= |\.(starts|ends)_with\()["]|number [=!]= [1-9])|\bcommand\(\) [=!]= [1-9])");
  const std::set<std::string> tests = test_code(tree);
  std::vector<Finding> findings;
  for (const SourceFile& file : tree) {
    if (!file.path.starts_with("coterie/server/") || tests.contains(file.path)) continue;
    for (size_t i = 0; i < file.code.size(); ++i) {
      const std::string& code = file.code[i];
      const auto has = [&](const char* text) { return code.find(text) != std::string::npos; };
      if ((has("==") || has("!=") || has("_with")) && std::regex_search(code, compared))
        findings.push_back(
            {file.path, i + 1, "give the command's definition a trait, and use has()"});
    }
  }
  return findings;
}

}  // namespace coterie::tidy
