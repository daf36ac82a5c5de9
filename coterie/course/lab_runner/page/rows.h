// The results of a run as tables of a page: each row of the lab with its verdict, and what else is
// to be read rather than plotted. On a narrow screen the rows stand as cards, each number with its
// name.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "coterie/course/lab_runner/lab.h"

namespace coterie::lab {

inline constexpr size_t table_lines_max = 200;  // more are counted below the table

std::string rows_html(const std::vector<Row>& rows);      // the claims, then the fitted checks
std::string examples_html(const std::vector<Row>& rows);  // empty: there are none
std::string table_html(const Table& table);

// The <summary> of the folded rows: "5 claims checked, all hold", what fails, or that a mistake went
// unnoticed.
std::string claims_html(const Setup& setup, const Outcome& outcome);

// Text that may hold any bytes, for HTML and its attributes.
std::string html_text(std::string_view text);

}  // namespace coterie::lab
