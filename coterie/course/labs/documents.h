// The texts of the course, as part of the program: the Markdown and the diagrams of coterie/course/labs/, of each
// lab that was built, and of coterie/course/exercises/; and the two pages of docs/ that students need.
#pragma once

#include <string>

#include "coterie/course/lab_runner/page/markdown.h"
#include "coterie/course/lab_runner/page/syllabus.h"

namespace coterie::labs {

const lab::Documents& documents();
std::string readme_of(const lab::Lab& lab);     // its README.md; empty: it has none yet
std::string solutions_of(const lab::Lab& lab);  // likewise

// Of the labs that were built. Fault::invalid: see lab::parse_syllabus().
Result<lab::Syllabus> syllabus();

}  // namespace coterie::labs
