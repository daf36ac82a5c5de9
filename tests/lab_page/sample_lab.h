// An invented lab with everything that a page can show: questions of both kinds, a slider, plots
// over numbers, names and time, a wide table, the course's numbers, a claim that fails, and a
// story.
#pragma once

#include <string>

#include "coterie/course/lab_runner/lab.h"

namespace coterie::lab {

const Lab& sample_lab();
const Lab& awkward_lab();  // see awkward_lab.cc
std::string sample_readme();

}  // namespace coterie::lab
