// The map of the course: where in this project each row of the course texts lives, or that it is
// not there yet. Its data are a table, a line for each row:
//
//   R36 <tab> Smith <tab> a store whose ... <tab> lab:cap coterie/course/algorithms/replicate <tab>
//
// with what is still missing, if anything, in the last column. Where a row lives is a lab
// (lab:NAME), a command (command:NAME), a subcommand of the program (cli:NAME) or a path. `#`
// begins a heading.
//
// All that a lab or a small program can show is there. So a gap is a feature of the server or of a
// database, and begins with "server: " or "database: ".
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tests/tidy/source_tree.h"

namespace coterie::tidy {

inline constexpr std::string_view course_data = "coterie/course/labs/course-map.tsv";
inline constexpr size_t course_rows = 153;

// Rows that are left out or not in order, other gaps, references that lead nowhere, and labs and map that do
// not agree on which rows a lab shows (`lab.rows = {...}` in its source).
std::vector<Finding> check_course_map(const std::vector<SourceFile>& tree,
                                      size_t rows = course_rows);

}  // namespace coterie::tidy
