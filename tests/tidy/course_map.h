// The map of the course: where in this project each subject of the course texts is covered, and how
// far. Its data are a table with a line for each subject; `#` begins a heading. The columns are:
//
//   row     R36
//   text    the course texts that have the subject
//   what    the subject
//   status  usable, through another engine, lesson, model only or missing; the page defines them
//   where   labs (lab:NAME), commands (command:NAME), subcommands (cli:NAME) and paths
//   lacks   what is still missing, after "server: ", "client: " or "database: "
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tests/tidy/source_tree.h"

namespace coterie::tidy {

inline constexpr std::string_view course_data = "coterie/course/labs/course-map.tsv";
inline constexpr std::string_view course_page = "coterie/course/labs/course-map.md";
inline constexpr size_t course_rows = 153;

// Finds rows that are left out or out of order, a status that contradicts its row, references that
// lead nowhere, and labs that disagree with the map about their rows (`lab.rows = {...}`).
std::vector<Finding> check_course_map(const std::vector<SourceFile>& tree,
                                      size_t rows = course_rows);

// The map as Markdown, with the number of rows of each status.
std::string draw_course_map(const std::vector<SourceFile>& tree);

}  // namespace coterie::tidy
