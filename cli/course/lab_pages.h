// The labs as HTML: one page with its slider, or the course as linked pages.
#pragma once

#include <cstdint>
#include <string>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/page/syllabus.h"

namespace coterie::cli {

// The exit code: 0, 1 when a row is not ok, 73 when the file cannot be written.
int write_lab_page(const lab::Lab& lab, const lab::Setup& setup, const std::string& path);
int write_course(const lab::Syllabus& syllabus, uint64_t seed, const std::string& folder);

}  // namespace coterie::cli
