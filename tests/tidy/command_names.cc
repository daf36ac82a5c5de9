// Finds code that decides by the name, the documented group or the bare number of a command. See rules.h.
#include <regex>

#include "tests/tidy/rules.h"

namespace coterie::tidy {

std::vector<Finding> check_command_names(const std::vector<SourceFile>& tree) {
  const std::regex compared(
      R"(\b(command|subcommand|definition|inner|outer)(\(\))?(\.|->))"
      R"((name( [=!]= |\.(starts|ends)_with\()["]|number [=!]= [1-9]|group\.))"
      R"(|\bcommand\(\) [=!]= [1-9]|\bgroup( [=!]= |\.(starts|ends)_with\()["])"
      R"(|\b(count|find)\(\w+, (command|definition)(\.|->)(name|group)\))");
  // A connection may look at the words of a request that names no command.
  const std::regex passed_on(R"(\bcommand( [=!]= |\.(starts|ends)_with\()["])");
  const std::set<std::string> tests = test_code(tree);
  std::vector<Finding> findings;
  for (const SourceFile& file : tree) {
    if (!file.path.starts_with("coterie/server/") || tests.contains(file.path)) continue;
    const bool is_connection = file.path.starts_with("coterie/server/connection/");
    for (size_t i = 0; i < file.code.size(); ++i) {
      const std::string& code = file.code[i];
      const auto has = [&](const char* text) { return code.find(text) != std::string::npos; };
      if ((has("==") || has("!=") || has("_with") || has("group") || has("name)")) &&
          (std::regex_search(code, compared) ||
           (!is_connection && std::regex_search(code, passed_on))))
        findings.push_back(
            {file.path, i + 1, "give the command's definition a trait, and use has()"});
    }
  }
  return findings;
}

}  // namespace coterie::tidy
