// The verdict on a whole run, in the same words for the terminal, the page and JSON. A mistake that
// was made on purpose can be invisible at some settings; such a run must not read like a success.
#pragma once

#include <string>
#include <vector>

#include "coterie/course/lab_runner/lab.h"

namespace coterie::lab {

// A mistake was made on purpose, and yet every row is ok.
bool is_break_unnoticed(const Setup& setup, const Outcome& outcome);

// "2 of 5 claims do not hold; 1 of 3 fitted checks fails". Empty: every row is ok.
std::string failures_text(const std::vector<Row>& rows);

// Whole sentences: that all claims hold, what fails, or that the mistake went unnoticed and which
// command shows it.
std::string verdict_text(const Lab& lab, const Setup& setup, const Outcome& outcome);

// The headings of the tables that stand apart from the claims.
inline constexpr const char* fitted_heading =
    "Checks fitted to measurements (not counted as claims)";
inline constexpr const char* examples_heading = "Examples, which no mistake of this lab changes";

}  // namespace coterie::lab
