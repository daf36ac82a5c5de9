// The modules and dependencies of coterie/LAYERS: which module may include from which. A line of
// the file is `module <- module module`;
// `*` stands for every module, `a/*` for a and those below it except a/testing;
// the line of `*_test` names what the tests that sit beside the code
// may enter besides.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "tests/tidy/source_tree.h"

namespace coterie::tidy {

struct Layers {
  std::vector<std::string> order;                     // as the file has them
  std::map<std::string, std::set<std::string>> uses;  // module -> modules it may enter; {"*"}: all
  std::set<std::string> tests_use;

  // The module a path lies in, the innermost that is listed; empty if none.
  // "coterie/tools/sim/disk.cc" -> "tools/sim"
  std::string module_of(std::string_view path) const;
  bool allows(const std::string& from, const std::string& to) const;
  // Modules from which no chain of dependencies is needed: 0 for those that use none, else one more
  // than the highest used.
  std::map<std::string, int> levels() const;
  // The dependencies that no chain of other dependencies implies: what a picture needs to show.
  std::map<std::string, std::set<std::string>> dependencies_to_draw() const;
};

// Refuses a module that is listed twice or uses an unlisted one, dependencies that form a circle,
// and a dependency on a later part of the project, in the order that coterie/LAYERS gives.
Result<Layers> parse_layers(std::string_view content);

// Includes that go against the dependencies, and sources below coterie/ that lie in no module.
std::vector<Finding> check_includes(const Layers& layers, const std::vector<SourceFile>& tree);

}  // namespace coterie::tidy
