// The project's own checks, beyond the compiler's and clang-tidy's: lengths, names that are
// forbidden in some modules and what to use instead, words and paths that do not belong into the
// project, sources that nothing builds, promises that no test keeps, and links that lead nowhere.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/tidy/source_tree.h"

namespace coterie::tidy {

inline constexpr size_t file_lines_max = 600;
inline constexpr size_t function_lines_max = 70;

// Files over file_lines_max, functions over function_lines_max. The code is expected to be
// formatted: a function ends where its brace closes.
std::vector<Finding> check_lengths(const std::vector<SourceFile>& tree);

// Names that may not stand in certain modules, each finding with its replacement.
std::vector<Finding> check_names(const std::vector<SourceFile>& tree);

// Outside tests: feature levels that are compared with a number, and constants that stand for the
// level of a feature. Both belong in coterie/base/features.h. Also old features outside the modules
// that replay.
std::vector<Finding> check_feature_levels(const std::vector<SourceFile>& tree);

// In the server, outside tests: the name or the number of a command that is compared with a literal.
std::vector<Finding> check_command_names(const std::vector<SourceFile>& tree);

// Planted bugs in the sources, outside consensus, durability and commits.
std::vector<Finding> check_hooks(const std::vector<SourceFile>& tree);

// Private words for what has a name in the field, or a name of its own in docs/reference/glossary.md.
std::vector<Finding> check_vocabulary(const std::vector<SourceFile>& tree);

// Headers open with their idea and have #pragma once.
std::vector<Finding> check_headers(const std::vector<SourceFile>& tree);

// In all text: marks of unfinished work, and paths of somebody's machine. In tests: sleeping, and
// fixed ports.
std::vector<Finding> check_hygiene(const std::vector<SourceFile>& tree);

// Sources that no target compiles. `compile_commands` is the text that CMake writes; sources of
// fuzzers (*_fuzz.cc) are built by another preset and left out.
std::vector<Finding> check_built(const std::vector<SourceFile>& tree,
                                 std::string_view compile_commands);

// Promises on the page of promises that name no test, or one that does not exist.
inline constexpr std::string_view promises_page = "docs/internals/promises.md";
std::vector<Finding> check_promises(const std::vector<SourceFile>& tree);

// Links of our pages that lead to no file or heading, and pages below docs/ that other text names
// but that are not there. `exists` knows all files and folders, from the root of the project.
using FileExists = std::function<bool(const std::string& path)>;
std::vector<Finding> check_links(const std::vector<SourceFile>& tree, const FileExists& exists);

// Functions of the same name in the anonymous namespaces of two sources of one library. A unity build
// makes them overloads of each other, without a warning.
std::vector<Finding> check_local_functions(const std::vector<SourceFile>& tree);

}  // namespace coterie::tidy
