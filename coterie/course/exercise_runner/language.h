// The languages whose programs can be built and run from their file name alone, and the starting
// points in those that have a node library (coterie/course/exercises/lib).
#pragma once

#include <string>
#include <string_view>

#include "coterie/course/exercise_runner/exercise.h"

namespace coterie::exercise {

struct Language {
  std::string_view name;
  std::string_view ending;
  std::string_view tool;   // that must be installed
  std::string_view build;  // commands, with {file} and {stem}; empty: there is nothing to build
  std::string_view run;
  std::string_view library = {};  // its file; empty: there is none, and no starting point
  // Of a starting point: the whole with {title} and {handlers}; one with {type} and {example}.
  std::string_view frame = {}, handler = {};
};

// By its name or an ending without the point, in any case. Null: there is none.
const Language* find_language(std::string_view name);

// `pattern`, which is Language::build or run, for a file in the current folder.
std::string command_for(std::string_view pattern, const std::string& file);

// "unique_ids.py"
std::string file_name(const Exercise& exercise, const Language& language);
// A program with a handler for each request, which answers "not written yet".
// REQUIRES: the language has a library.
std::string starting_point(const Exercise& exercise, const Language& language);

}  // namespace coterie::exercise
